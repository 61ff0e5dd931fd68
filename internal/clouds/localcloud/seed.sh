# Copies layers and images of other podman stores into a new one.
# Arguments: the store, the text of its layers.json and images.json, and then three for each part: layer or image,
# the store that has it, and its ID. A layer's ID is followed by a colon and its parent's, which comes earlier.
set -eu
store=$1 layers=$2 images=$3
shift 3
[ ! -e "$store/overlay-layers/layers.json" ]
podman --root "$store" --runroot /run/fill --storage-opt "" images >/dev/null # creates the folders and locks

stage=$store/seed
rm -rf "$stage"
trap 'rm -rf "$stage"' EXIT
mkdir -p "$stage/overlay/l" "$stage/overlay-layers" "$stage/overlay-images"
cd "$stage"

copy_layer() {
	from=$1 id=${2%:*} parent=${2#*:}
	cp -a --preserve=xattr "$from/overlay/$id" overlay/ # an attribute marks a folder that hides its parent's
	cp -a "$from/overlay-layers/$id.tar-split.gz" overlay-layers/
	ln -s "../$id/diff" "overlay/l/$(cat "overlay/$id/link")"
	[ -n "$parent" ] || return 0
	# A layer names those below it by random links, and its parent may come from another store.
	lower=l/$(cat "overlay/$parent/link")
	[ ! -e "overlay/$parent/lower" ] || lower=$lower:$(cat "overlay/$parent/lower")
	printf %s "$lower" >"overlay/$id/lower"
}

while [ $# -gt 0 ]; do
	case $1 in
	layer) copy_layer "$2" "$3" ;;
	image) cp -a "$2/overlay-images/$3" overlay-images/ ;;
	esac
	shift 3
done
printf %s "$layers" >layers.json
printf %s "$images" >images.json
sync -f .

# podman only sees what its lists name, so they come last. ln fails if another process has written one meanwhile.
for folder in overlay/l overlay overlay-layers overlay-images; do
	find "$folder" -mindepth 1 -maxdepth 1 -exec mv -t "$store/$folder" {} +
	rmdir "$folder"
done
ln layers.json "$store/overlay-layers/"
ln images.json "$store/overlay-images/"
