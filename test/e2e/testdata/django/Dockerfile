ARG BASE
FROM ${BASE}
RUN apt-get update \
 && apt-get install --yes --no-install-recommends gunicorn python3-django python3-whitenoise \
 && rm -rf /var/lib/apt/lists/* /var/cache/*
WORKDIR /app
COPY app.py .
# Each version has other files, and so other fingerprints. It does not have those of the version before.
ARG VERSION
RUN mkdir assets \
 && echo "console.log($VERSION)" >assets/site.js \
 && echo "body { z-index: $VERSION }" >assets/site.css \
 && python3 app.py collectstatic --no-input
ENV VERSION=$VERSION
EXPOSE 8000
CMD ["gunicorn", "--bind=0.0.0.0:8000", "--threads=4", "app:application"]
