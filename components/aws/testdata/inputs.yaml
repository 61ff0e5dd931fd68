Authority authority:
  inputs:
    stack: aws
BucketLifecycleConfigurationV2 artifacts:
  inputs:
    bucket: devctl-aws-aws-example-com
    rules:
      - abortIncompleteMultipartUpload:
          daysAfterInitiation: 30
        expiration:
          expiredObjectDeleteMarker: true
        filter:
          prefix: ""
        id: old-versions
        noncurrentVersionExpiration:
          noncurrentDays: 30
        status: Enabled
      - expiration:
          days: 7
        filter:
          prefix: snapshots/
        id: snapshots
        status: Enabled
  after:
    - BucketV2 artifacts
    - BucketVersioningV2 artifacts
BucketObjectv2 daemon:
  inputs:
    bucket: devctl-aws-aws-example-com
    contentType: application/octet-stream
    key: artifacts/devctld-9f86d081884c
    source: file devctld
  after:
    - BucketLifecycleConfigurationV2 artifacts
    - BucketOwnershipControls artifacts
    - BucketPolicy artifacts
    - BucketPublicAccessBlock artifacts
    - BucketServerSideEncryptionConfigurationV2 artifacts
    - BucketV2 artifacts
    - BucketVersioningV2 artifacts
BucketObjectv2 data-secrets:
  inputs:
    bucket: devctl-aws-aws-example-com
    contentType: application/vnd.coreos.ignition+json
    key: config/data/secrets.ign
  secret:
    - content
  after:
    - Authority authority
    - BucketLifecycleConfigurationV2 artifacts
    - BucketOwnershipControls artifacts
    - BucketPolicy artifacts
    - BucketPublicAccessBlock artifacts
    - BucketServerSideEncryptionConfigurationV2 artifacts
    - BucketV2 artifacts
    - BucketVersioningV2 artifacts
BucketObjectv2 main-secrets:
  inputs:
    bucket: devctl-aws-aws-example-com
    contentType: application/vnd.coreos.ignition+json
    key: config/main/secrets.ign
  secret:
    - content
  after:
    - Authority authority
    - BucketLifecycleConfigurationV2 artifacts
    - BucketOwnershipControls artifacts
    - BucketPolicy artifacts
    - BucketPublicAccessBlock artifacts
    - BucketServerSideEncryptionConfigurationV2 artifacts
    - BucketV2 artifacts
    - BucketVersioningV2 artifacts
BucketObjectv2 worker-secrets:
  inputs:
    bucket: devctl-aws-aws-example-com
    contentType: application/vnd.coreos.ignition+json
    key: config/worker/secrets.ign
  secret:
    - content
  after:
    - Authority authority
    - BucketLifecycleConfigurationV2 artifacts
    - BucketOwnershipControls artifacts
    - BucketPolicy artifacts
    - BucketPublicAccessBlock artifacts
    - BucketServerSideEncryptionConfigurationV2 artifacts
    - BucketV2 artifacts
    - BucketVersioningV2 artifacts
BucketOwnershipControls artifacts:
  inputs:
    bucket: devctl-aws-aws-example-com
    rule:
      objectOwnership: BucketOwnerEnforced
  after:
    - BucketPublicAccessBlock artifacts
    - BucketV2 artifacts
BucketPolicy artifacts:
  inputs:
    bucket: devctl-aws-aws-example-com
    policy:
      Statement:
        - Action:
            - s3:*
          Condition:
            Bool:
              aws:SecureTransport:
                - "false"
          Effect: Deny
          Principal: '*'
          Resource:
            - arn:aws:s3:::devctl-aws-aws-example-com
            - arn:aws:s3:::devctl-aws-aws-example-com/*
          Sid: TLSOnly
        - Action:
            - s3:*
          Condition:
            NumericLessThan:
              s3:TlsVersion:
                - "1.2"
          Effect: Deny
          Principal: '*'
          Resource:
            - arn:aws:s3:::devctl-aws-aws-example-com
            - arn:aws:s3:::devctl-aws-aws-example-com/*
          Sid: NoOldTLS
      Version: "2012-10-17"
  after:
    - BucketOwnershipControls artifacts
    - BucketV2 artifacts
BucketPublicAccessBlock artifacts:
  inputs:
    blockPublicAcls: true
    blockPublicPolicy: true
    bucket: devctl-aws-aws-example-com
    ignorePublicAcls: true
    restrictPublicBuckets: true
  after:
    - BucketV2 artifacts
BucketServerSideEncryptionConfigurationV2 artifacts:
  inputs:
    bucket: devctl-aws-aws-example-com
    rules:
      - applyServerSideEncryptionByDefault:
          sseAlgorithm: AES256
  after:
    - BucketV2 artifacts
BucketV2 artifacts:
  inputs:
    bucket: devctl-aws-aws-example-com
    forceDestroy: true
    tags:
      Name: devctl-aws-artifacts
      devctl:made: e9b6d048158a/artifacts
      devctl:stack: aws
  after:
    - Authority authority
BucketVersioningV2 artifacts:
  inputs:
    bucket: devctl-aws-aws-example-com
    versioningConfiguration:
      status: Enabled
  after:
    - BucketV2 artifacts
Bundle etcd:
  inputs:
    bucket: devctl-aws-aws-example-com
    image: localhost/devctl/etcd:1
    key: images/etcd-1.tar.gz
    region: eu-central-1
  after:
    - BucketLifecycleConfigurationV2 artifacts
    - BucketOwnershipControls artifacts
    - BucketPolicy artifacts
    - BucketPublicAccessBlock artifacts
    - BucketServerSideEncryptionConfigurationV2 artifacts
    - BucketV2 artifacts
    - BucketVersioningV2 artifacts
Bundle haproxy:
  inputs:
    bucket: devctl-aws-aws-example-com
    image: localhost/devctl/haproxy:1
    key: images/haproxy-1.tar.gz
    region: eu-central-1
  after:
    - BucketLifecycleConfigurationV2 artifacts
    - BucketOwnershipControls artifacts
    - BucketPolicy artifacts
    - BucketPublicAccessBlock artifacts
    - BucketServerSideEncryptionConfigurationV2 artifacts
    - BucketV2 artifacts
    - BucketVersioningV2 artifacts
Bundle keepalived:
  inputs:
    bucket: devctl-aws-aws-example-com
    image: localhost/devctl/keepalived:1
    key: images/keepalived-1.tar.gz
    region: eu-central-1
  after:
    - BucketLifecycleConfigurationV2 artifacts
    - BucketOwnershipControls artifacts
    - BucketPolicy artifacts
    - BucketPublicAccessBlock artifacts
    - BucketServerSideEncryptionConfigurationV2 artifacts
    - BucketV2 artifacts
    - BucketVersioningV2 artifacts
Bundle redis:
  inputs:
    bucket: devctl-aws-aws-example-com
    image: localhost/devctl/redis:1
    key: images/redis-1.tar.gz
    region: eu-central-1
  after:
    - BucketLifecycleConfigurationV2 artifacts
    - BucketOwnershipControls artifacts
    - BucketPolicy artifacts
    - BucketPublicAccessBlock artifacts
    - BucketServerSideEncryptionConfigurationV2 artifacts
    - BucketV2 artifacts
    - BucketVersioningV2 artifacts
Eip endpoint:
  inputs:
    domain: vpc
    tags:
      Name: devctl-aws-endpoint
      devctl:made: e9b6d048158a/endpoint
      devctl:stack: aws
  after:
    - Authority authority
  ignore:
    - instance
    - networkInterface
    - associateWithPrivateIp
Eip main-1:
  inputs:
    domain: vpc
    tags:
      Name: devctl-aws-main-1
      devctl:made: e9b6d048158a/main-1
      devctl:node: main-1
      devctl:role: main
      devctl:stack: aws
  after:
    - Authority authority
Eip main-2:
  inputs:
    domain: vpc
    tags:
      Name: devctl-aws-main-2
      devctl:made: e9b6d048158a/main-2
      devctl:node: main-2
      devctl:role: main
      devctl:stack: aws
  after:
    - Authority authority
Eip main-3:
  inputs:
    domain: vpc
    tags:
      Name: devctl-aws-main-3
      devctl:made: e9b6d048158a/main-3
      devctl:node: main-3
      devctl:role: main
      devctl:stack: aws
  after:
    - Authority authority
EipAssociation main-1:
  inputs:
    allocationId: id of main-1
    allowReassociation: true
    networkInterfaceId: id of main-1
  after:
    - Eip main-1
    - NetworkInterface main-1
    - Route internet
EipAssociation main-2:
  inputs:
    allocationId: id of main-2
    allowReassociation: true
    networkInterfaceId: id of main-2
  after:
    - Eip main-2
    - NetworkInterface main-2
    - Route internet
EipAssociation main-3:
  inputs:
    allocationId: id of main-3
    allowReassociation: true
    networkInterfaceId: id of main-3
  after:
    - Eip main-3
    - NetworkInterface main-3
    - Route internet
Group data-1:
  inputs:
    availabilityZones:
      - eu-central-1a
    desiredCapacity: 1
    ignoreFailedScalingActivities: true
    launchTemplate:
      id: id of data-1
      version: "7"
    maxSize: 1
    minSize: 1
    name: devctl-aws-data-1
    protectFromScaleIn: true
    suspendedProcesses:
      - AZRebalance
    tags:
      - key: Name
        propagateAtLaunch: false
        value: devctl-aws-data-1
      - key: devctl:node
        propagateAtLaunch: false
        value: data-1
      - key: devctl:role
        propagateAtLaunch: false
        value: data
      - key: devctl:stack
        propagateAtLaunch: false
        value: aws
      - key: devctl:made
        propagateAtLaunch: false
        value: e9b6d048158a/data-1
  ignore:
    - ignoreFailedScalingActivities
  with:
    - NetworkInterface data-1
Group data-2:
  inputs:
    availabilityZones:
      - eu-central-1b
    desiredCapacity: 1
    ignoreFailedScalingActivities: true
    launchTemplate:
      id: id of data-2
      version: "7"
    maxSize: 1
    minSize: 1
    name: devctl-aws-data-2
    protectFromScaleIn: true
    suspendedProcesses:
      - AZRebalance
    tags:
      - key: Name
        propagateAtLaunch: false
        value: devctl-aws-data-2
      - key: devctl:node
        propagateAtLaunch: false
        value: data-2
      - key: devctl:role
        propagateAtLaunch: false
        value: data
      - key: devctl:stack
        propagateAtLaunch: false
        value: aws
      - key: devctl:made
        propagateAtLaunch: false
        value: e9b6d048158a/data-2
  ignore:
    - ignoreFailedScalingActivities
  with:
    - NetworkInterface data-2
Group data-3:
  inputs:
    availabilityZones:
      - eu-central-1c
    desiredCapacity: 1
    ignoreFailedScalingActivities: true
    launchTemplate:
      id: id of data-3
      version: "7"
    maxSize: 1
    minSize: 1
    name: devctl-aws-data-3
    protectFromScaleIn: true
    suspendedProcesses:
      - AZRebalance
    tags:
      - key: Name
        propagateAtLaunch: false
        value: devctl-aws-data-3
      - key: devctl:node
        propagateAtLaunch: false
        value: data-3
      - key: devctl:role
        propagateAtLaunch: false
        value: data
      - key: devctl:stack
        propagateAtLaunch: false
        value: aws
      - key: devctl:made
        propagateAtLaunch: false
        value: e9b6d048158a/data-3
  ignore:
    - ignoreFailedScalingActivities
  with:
    - NetworkInterface data-3
Group main-1:
  inputs:
    availabilityZones:
      - eu-central-1a
    desiredCapacity: 1
    ignoreFailedScalingActivities: true
    launchTemplate:
      id: id of main-1
      version: "7"
    maxSize: 1
    minSize: 1
    name: devctl-aws-main-1
    protectFromScaleIn: true
    suspendedProcesses:
      - AZRebalance
    tags:
      - key: Name
        propagateAtLaunch: false
        value: devctl-aws-main-1
      - key: devctl:node
        propagateAtLaunch: false
        value: main-1
      - key: devctl:role
        propagateAtLaunch: false
        value: main
      - key: devctl:stack
        propagateAtLaunch: false
        value: aws
      - key: devctl:made
        propagateAtLaunch: false
        value: e9b6d048158a/main-1
  ignore:
    - ignoreFailedScalingActivities
  with:
    - NetworkInterface main-1
Group main-2:
  inputs:
    availabilityZones:
      - eu-central-1b
    desiredCapacity: 1
    ignoreFailedScalingActivities: true
    launchTemplate:
      id: id of main-2
      version: "7"
    maxSize: 1
    minSize: 1
    name: devctl-aws-main-2
    protectFromScaleIn: true
    suspendedProcesses:
      - AZRebalance
    tags:
      - key: Name
        propagateAtLaunch: false
        value: devctl-aws-main-2
      - key: devctl:node
        propagateAtLaunch: false
        value: main-2
      - key: devctl:role
        propagateAtLaunch: false
        value: main
      - key: devctl:stack
        propagateAtLaunch: false
        value: aws
      - key: devctl:made
        propagateAtLaunch: false
        value: e9b6d048158a/main-2
  ignore:
    - ignoreFailedScalingActivities
  with:
    - NetworkInterface main-2
Group main-3:
  inputs:
    availabilityZones:
      - eu-central-1c
    desiredCapacity: 1
    ignoreFailedScalingActivities: true
    launchTemplate:
      id: id of main-3
      version: "7"
    maxSize: 1
    minSize: 1
    name: devctl-aws-main-3
    protectFromScaleIn: true
    suspendedProcesses:
      - AZRebalance
    tags:
      - key: Name
        propagateAtLaunch: false
        value: devctl-aws-main-3
      - key: devctl:node
        propagateAtLaunch: false
        value: main-3
      - key: devctl:role
        propagateAtLaunch: false
        value: main
      - key: devctl:stack
        propagateAtLaunch: false
        value: aws
      - key: devctl:made
        propagateAtLaunch: false
        value: e9b6d048158a/main-3
  ignore:
    - ignoreFailedScalingActivities
  with:
    - NetworkInterface main-3
Group worker:
  inputs:
    desiredCapacity: 2
    launchTemplate:
      id: id of worker
      version: "7"
    maxSize: 7
    minSize: 2
    name: devctl-aws-worker
    suspendedProcesses:
      - AZRebalance
    tags:
      - key: Name
        propagateAtLaunch: false
        value: devctl-aws-worker
      - key: devctl:role
        propagateAtLaunch: false
        value: worker
      - key: devctl:stack
        propagateAtLaunch: false
        value: aws
      - key: devctl:made
        propagateAtLaunch: false
        value: e9b6d048158a/worker
    vpcZoneIdentifiers:
      - id of eu-central-1a
      - id of eu-central-1b
      - id of eu-central-1c
    waitForCapacityTimeout: "0"
  ignore:
    - desiredCapacity
  with:
    - Vpc network
InstanceProfile data:
  inputs:
    name: devctl-aws-data
    role: devctl-aws-data
    tags:
      Name: devctl-aws-data
      devctl:made: e9b6d048158a/data
      devctl:role: data
      devctl:stack: aws
  after:
    - Authority authority
    - Role data
InstanceProfile main:
  inputs:
    name: devctl-aws-main
    role: devctl-aws-main
    tags:
      Name: devctl-aws-main
      devctl:made: e9b6d048158a/main
      devctl:role: main
      devctl:stack: aws
  after:
    - Authority authority
    - Role main
InstanceProfile worker:
  inputs:
    name: devctl-aws-worker
    role: devctl-aws-worker
    tags:
      Name: devctl-aws-worker
      devctl:made: e9b6d048158a/worker
      devctl:role: worker
      devctl:stack: aws
  after:
    - Authority authority
    - Role worker
InternetGateway network:
  inputs:
    tags:
      Name: devctl-aws
      devctl:made: e9b6d048158a/network
      devctl:stack: aws
    vpcId: id of network
  after:
    - Authority authority
    - Vpc network
LaunchTemplate data-1:
  inputs:
    blockDeviceMappings:
      - deviceName: /dev/xvda
        ebs:
          deleteOnTermination: "true"
          encrypted: "true"
          volumeSize: 32
          volumeType: gp3
    iamInstanceProfile:
      arn: arn of InstanceProfile data
    imageId: ami-1
    instanceType: t3.medium
    metadataOptions:
      httpEndpoint: enabled
      httpPutResponseHopLimit: 1
      httpTokens: required
    name: devctl-aws-data-1
    networkInterfaces:
      - deleteOnTermination: "false"
        deviceIndex: 0
        networkInterfaceId: id of data-1
    tagSpecifications:
      - resourceType: instance
        tags:
          Name: devctl-aws-data-1
          devctl:node: data-1
          devctl:role: data
          devctl:stack: aws
      - resourceType: volume
        tags:
          Name: devctl-aws-data-1
          devctl:node: data-1
          devctl:role: data
          devctl:stack: aws
    tags:
      Name: devctl-aws-data-1
      devctl:made: e9b6d048158a/data-1
      devctl:node: data-1
      devctl:role: data
      devctl:stack: aws
    updateDefaultVersion: true
    userData: user data of LaunchTemplate data-1
  after:
    - Authority authority
    - InstanceProfile data
    - NetworkInterface data-1
LaunchTemplate data-2:
  inputs:
    blockDeviceMappings:
      - deviceName: /dev/xvda
        ebs:
          deleteOnTermination: "true"
          encrypted: "true"
          volumeSize: 32
          volumeType: gp3
    iamInstanceProfile:
      arn: arn of InstanceProfile data
    imageId: ami-1
    instanceType: t3.medium
    metadataOptions:
      httpEndpoint: enabled
      httpPutResponseHopLimit: 1
      httpTokens: required
    name: devctl-aws-data-2
    networkInterfaces:
      - deleteOnTermination: "false"
        deviceIndex: 0
        networkInterfaceId: id of data-2
    tagSpecifications:
      - resourceType: instance
        tags:
          Name: devctl-aws-data-2
          devctl:node: data-2
          devctl:role: data
          devctl:stack: aws
      - resourceType: volume
        tags:
          Name: devctl-aws-data-2
          devctl:node: data-2
          devctl:role: data
          devctl:stack: aws
    tags:
      Name: devctl-aws-data-2
      devctl:made: e9b6d048158a/data-2
      devctl:node: data-2
      devctl:role: data
      devctl:stack: aws
    updateDefaultVersion: true
    userData: user data of LaunchTemplate data-2
  after:
    - Authority authority
    - InstanceProfile data
    - NetworkInterface data-2
LaunchTemplate data-3:
  inputs:
    blockDeviceMappings:
      - deviceName: /dev/xvda
        ebs:
          deleteOnTermination: "true"
          encrypted: "true"
          volumeSize: 32
          volumeType: gp3
    iamInstanceProfile:
      arn: arn of InstanceProfile data
    imageId: ami-1
    instanceType: t3.medium
    metadataOptions:
      httpEndpoint: enabled
      httpPutResponseHopLimit: 1
      httpTokens: required
    name: devctl-aws-data-3
    networkInterfaces:
      - deleteOnTermination: "false"
        deviceIndex: 0
        networkInterfaceId: id of data-3
    tagSpecifications:
      - resourceType: instance
        tags:
          Name: devctl-aws-data-3
          devctl:node: data-3
          devctl:role: data
          devctl:stack: aws
      - resourceType: volume
        tags:
          Name: devctl-aws-data-3
          devctl:node: data-3
          devctl:role: data
          devctl:stack: aws
    tags:
      Name: devctl-aws-data-3
      devctl:made: e9b6d048158a/data-3
      devctl:node: data-3
      devctl:role: data
      devctl:stack: aws
    updateDefaultVersion: true
    userData: user data of LaunchTemplate data-3
  after:
    - Authority authority
    - InstanceProfile data
    - NetworkInterface data-3
LaunchTemplate main-1:
  inputs:
    blockDeviceMappings:
      - deviceName: /dev/xvda
        ebs:
          deleteOnTermination: "true"
          encrypted: "true"
          volumeSize: 16
          volumeType: gp3
    iamInstanceProfile:
      arn: arn of InstanceProfile main
    imageId: ami-1
    instanceType: t3.small
    metadataOptions:
      httpEndpoint: enabled
      httpPutResponseHopLimit: 1
      httpTokens: required
    name: devctl-aws-main-1
    networkInterfaces:
      - deleteOnTermination: "false"
        deviceIndex: 0
        networkInterfaceId: id of main-1
    tagSpecifications:
      - resourceType: instance
        tags:
          Name: devctl-aws-main-1
          devctl:node: main-1
          devctl:role: main
          devctl:stack: aws
      - resourceType: volume
        tags:
          Name: devctl-aws-main-1
          devctl:node: main-1
          devctl:role: main
          devctl:stack: aws
    tags:
      Name: devctl-aws-main-1
      devctl:made: e9b6d048158a/main-1
      devctl:node: main-1
      devctl:role: main
      devctl:stack: aws
    updateDefaultVersion: true
    userData: user data of LaunchTemplate main-1
  after:
    - Authority authority
    - InstanceProfile main
    - NetworkInterface main-1
LaunchTemplate main-2:
  inputs:
    blockDeviceMappings:
      - deviceName: /dev/xvda
        ebs:
          deleteOnTermination: "true"
          encrypted: "true"
          volumeSize: 16
          volumeType: gp3
    iamInstanceProfile:
      arn: arn of InstanceProfile main
    imageId: ami-1
    instanceType: t3.small
    metadataOptions:
      httpEndpoint: enabled
      httpPutResponseHopLimit: 1
      httpTokens: required
    name: devctl-aws-main-2
    networkInterfaces:
      - deleteOnTermination: "false"
        deviceIndex: 0
        networkInterfaceId: id of main-2
    tagSpecifications:
      - resourceType: instance
        tags:
          Name: devctl-aws-main-2
          devctl:node: main-2
          devctl:role: main
          devctl:stack: aws
      - resourceType: volume
        tags:
          Name: devctl-aws-main-2
          devctl:node: main-2
          devctl:role: main
          devctl:stack: aws
    tags:
      Name: devctl-aws-main-2
      devctl:made: e9b6d048158a/main-2
      devctl:node: main-2
      devctl:role: main
      devctl:stack: aws
    updateDefaultVersion: true
    userData: user data of LaunchTemplate main-2
  after:
    - Authority authority
    - InstanceProfile main
    - NetworkInterface main-2
LaunchTemplate main-3:
  inputs:
    blockDeviceMappings:
      - deviceName: /dev/xvda
        ebs:
          deleteOnTermination: "true"
          encrypted: "true"
          volumeSize: 16
          volumeType: gp3
    iamInstanceProfile:
      arn: arn of InstanceProfile main
    imageId: ami-1
    instanceType: t3.small
    metadataOptions:
      httpEndpoint: enabled
      httpPutResponseHopLimit: 1
      httpTokens: required
    name: devctl-aws-main-3
    networkInterfaces:
      - deleteOnTermination: "false"
        deviceIndex: 0
        networkInterfaceId: id of main-3
    tagSpecifications:
      - resourceType: instance
        tags:
          Name: devctl-aws-main-3
          devctl:node: main-3
          devctl:role: main
          devctl:stack: aws
      - resourceType: volume
        tags:
          Name: devctl-aws-main-3
          devctl:node: main-3
          devctl:role: main
          devctl:stack: aws
    tags:
      Name: devctl-aws-main-3
      devctl:made: e9b6d048158a/main-3
      devctl:node: main-3
      devctl:role: main
      devctl:stack: aws
    updateDefaultVersion: true
    userData: user data of LaunchTemplate main-3
  after:
    - Authority authority
    - InstanceProfile main
    - NetworkInterface main-3
LaunchTemplate worker:
  inputs:
    blockDeviceMappings:
      - deviceName: /dev/xvda
        ebs:
          deleteOnTermination: "true"
          encrypted: "true"
          volumeSize: 16
          volumeType: gp3
    iamInstanceProfile:
      arn: arn of InstanceProfile worker
    imageId: ami-1
    instanceType: t3.small
    metadataOptions:
      httpEndpoint: enabled
      httpPutResponseHopLimit: 1
      httpTokens: required
    name: devctl-aws-worker
    networkInterfaces:
      - associatePublicIpAddress: "true"
        deleteOnTermination: "true"
        deviceIndex: 0
        securityGroups:
          - id of worker
    tagSpecifications:
      - resourceType: instance
        tags:
          Name: devctl-aws-worker
          devctl:role: worker
          devctl:stack: aws
      - resourceType: network-interface
        tags:
          Name: devctl-aws-worker
          devctl:role: worker
          devctl:stack: aws
      - resourceType: volume
        tags:
          Name: devctl-aws-worker
          devctl:role: worker
          devctl:stack: aws
    tags:
      Name: devctl-aws-worker
      devctl:made: e9b6d048158a/worker
      devctl:role: worker
      devctl:stack: aws
    updateDefaultVersion: true
    userData: user data of LaunchTemplate worker
  after:
    - Authority authority
    - InstanceProfile worker
    - SecurityGroup worker
NetworkInterface data-1:
  inputs:
    description: devctl-aws-data-1
    privateIps:
      - 10.10.0.101
    securityGroups:
      - id of data
    subnetId: id of eu-central-1a
    tags:
      Name: devctl-aws-data-1
      devctl:made: e9b6d048158a/data-1
      devctl:node: data-1
      devctl:role: data
      devctl:stack: aws
  after:
    - Authority authority
    - SecurityGroup data
    - Subnet eu-central-1a
NetworkInterface data-2:
  inputs:
    description: devctl-aws-data-2
    privateIps:
      - 10.10.32.102
    securityGroups:
      - id of data
    subnetId: id of eu-central-1b
    tags:
      Name: devctl-aws-data-2
      devctl:made: e9b6d048158a/data-2
      devctl:node: data-2
      devctl:role: data
      devctl:stack: aws
  after:
    - Authority authority
    - SecurityGroup data
    - Subnet eu-central-1b
NetworkInterface data-3:
  inputs:
    description: devctl-aws-data-3
    privateIps:
      - 10.10.64.103
    securityGroups:
      - id of data
    subnetId: id of eu-central-1c
    tags:
      Name: devctl-aws-data-3
      devctl:made: e9b6d048158a/data-3
      devctl:node: data-3
      devctl:role: data
      devctl:stack: aws
  after:
    - Authority authority
    - SecurityGroup data
    - Subnet eu-central-1c
NetworkInterface main-1:
  inputs:
    description: devctl-aws-main-1
    privateIps:
      - 10.10.0.11
    securityGroups:
      - id of main
    subnetId: id of eu-central-1a
    tags:
      Name: devctl-aws-main-1
      devctl:made: e9b6d048158a/main-1
      devctl:node: main-1
      devctl:role: main
      devctl:stack: aws
  after:
    - Authority authority
    - SecurityGroup main
    - Subnet eu-central-1a
NetworkInterface main-2:
  inputs:
    description: devctl-aws-main-2
    privateIps:
      - 10.10.32.12
    securityGroups:
      - id of main
    subnetId: id of eu-central-1b
    tags:
      Name: devctl-aws-main-2
      devctl:made: e9b6d048158a/main-2
      devctl:node: main-2
      devctl:role: main
      devctl:stack: aws
  after:
    - Authority authority
    - SecurityGroup main
    - Subnet eu-central-1b
NetworkInterface main-3:
  inputs:
    description: devctl-aws-main-3
    privateIps:
      - 10.10.64.13
    securityGroups:
      - id of main
    subnetId: id of eu-central-1c
    tags:
      Name: devctl-aws-main-3
      devctl:made: e9b6d048158a/main-3
      devctl:node: main-3
      devctl:role: main
      devctl:stack: aws
  after:
    - Authority authority
    - SecurityGroup main
    - Subnet eu-central-1c
Password haproxy-stats:
  inputs:
    length: 32
Password redis-admin:
  inputs:
    length: 32
Password redis-app:
  inputs:
    length: 32
Password redis-check:
  inputs:
    length: 32
Password redis-replication:
  inputs:
    length: 32
Password service-secrets:
  inputs:
    length: 32
  ignore:
    - value
Record endpoint:
  inputs:
    name: aws.example.com
    records:
      - public address of endpoint
    ttl: 300
    type: A
    zoneId: Z0123456789
  after:
    - Eip endpoint
Role data:
  inputs:
    assumeRolePolicy:
      Statement:
        - Action:
            - sts:AssumeRole
          Effect: Allow
          Principal:
            Service: ec2.amazonaws.com
          Sid: Machines
      Version: "2012-10-17"
    description: The data nodes of stack aws
    forceDetachPolicies: true
    name: devctl-aws-data
    tags:
      Name: devctl-aws-data
      devctl:made: e9b6d048158a/data
      devctl:role: data
      devctl:stack: aws
  after:
    - Authority authority
Role main:
  inputs:
    assumeRolePolicy:
      Statement:
        - Action:
            - sts:AssumeRole
          Effect: Allow
          Principal:
            Service: ec2.amazonaws.com
          Sid: Machines
      Version: "2012-10-17"
    description: The main nodes of stack aws
    forceDetachPolicies: true
    name: devctl-aws-main
    tags:
      Name: devctl-aws-main
      devctl:made: e9b6d048158a/main
      devctl:role: main
      devctl:stack: aws
  after:
    - Authority authority
Role worker:
  inputs:
    assumeRolePolicy:
      Statement:
        - Action:
            - sts:AssumeRole
          Effect: Allow
          Principal:
            Service: ec2.amazonaws.com
          Sid: Machines
      Version: "2012-10-17"
    description: The worker nodes of stack aws
    forceDetachPolicies: true
    name: devctl-aws-worker
    tags:
      Name: devctl-aws-worker
      devctl:made: e9b6d048158a/worker
      devctl:role: worker
      devctl:stack: aws
  after:
    - Authority authority
RolePolicy data:
  inputs:
    name: devctl-aws-data
    policy:
      Statement:
        - Action:
            - s3:GetObject
          Effect: Allow
          Resource:
            - arn:aws:s3:::devctl-aws-aws-example-com/artifacts/*
            - arn:aws:s3:::devctl-aws-aws-example-com/config/data/*
            - arn:aws:s3:::devctl-aws-aws-example-com/images/redis-*
          Sid: Boot
      Version: "2012-10-17"
    role: devctl-aws-data
  after:
    - Role data
RolePolicy main:
  inputs:
    name: devctl-aws-main
    policy:
      Statement:
        - Action:
            - s3:GetObject
          Effect: Allow
          Resource:
            - arn:aws:s3:::devctl-aws-aws-example-com/artifacts/*
            - arn:aws:s3:::devctl-aws-aws-example-com/config/main/*
            - arn:aws:s3:::devctl-aws-aws-example-com/images/etcd-*
          Sid: Boot
        - Action:
            - s3:GetObject
          Effect: Allow
          Resource:
            - arn:aws:s3:::devctl-aws-aws-example-com/registry/10-10-0-0-16/founding/*
          Sid: Founded
        - Action:
            - s3:PutObject
          Condition:
            "Null":
              s3:if-none-match:
                - "false"
          Effect: Allow
          Resource:
            - arn:aws:s3:::devctl-aws-aws-example-com/registry/10-10-0-0-16/founding/*
          Sid: FoundOnce
        - Action:
            - s3:PutObject
          Effect: Allow
          Resource:
            - arn:aws:s3:::devctl-aws-aws-example-com/snapshots/*
          Sid: Snapshot
        - Action:
            - s3:GetObject
            - s3:PutObject
          Effect: Allow
          Resource:
            - arn:aws:s3:::devctl-aws-aws-example-com/services/*
          Sid: RelayImages
        - Action:
            - s3:ListBucket
          Condition:
            StringLike:
              s3:prefix:
                - services/*
          Effect: Allow
          Resource:
            - arn:aws:s3:::devctl-aws-aws-example-com
          Sid: FindImages
        - Action:
            - autoscaling:SetDesiredCapacity
            - autoscaling:TerminateInstanceInAutoScalingGroup
          Effect: Allow
          Resource:
            - arn:aws:autoscaling:eu-central-1:*:autoScalingGroup:*:autoScalingGroupName/devctl-aws-worker
          Sid: ScaleWorkers
        - Action:
            - autoscaling:SetInstanceHealth
          Condition:
            StringEquals:
              aws:ResourceTag/devctl:stack:
                - aws
          Effect: Allow
          Resource:
            - arn:aws:autoscaling:eu-central-1:*:autoScalingGroup:*:autoScalingGroupName/devctl-aws-*
          Sid: ReplaceHung
        - Action:
            - autoscaling:DescribeAutoScalingGroups
          Effect: Allow
          Resource:
            - '*'
          Sid: SeeGroups
      Version: "2012-10-17"
    role: devctl-aws-main
  after:
    - Role main
RolePolicy worker:
  inputs:
    name: devctl-aws-worker
    policy:
      Statement:
        - Action:
            - s3:GetObject
          Effect: Allow
          Resource:
            - arn:aws:s3:::devctl-aws-aws-example-com/artifacts/*
            - arn:aws:s3:::devctl-aws-aws-example-com/config/worker/*
            - arn:aws:s3:::devctl-aws-aws-example-com/images/haproxy-*
            - arn:aws:s3:::devctl-aws-aws-example-com/images/keepalived-*
            - arn:aws:s3:::devctl-aws-aws-example-com/services/*
          Sid: Boot
        - Action:
            - ec2:AssociateAddress
          Effect: Allow
          Resource:
            - arn:aws:ec2:eu-central-1:*:elastic-ip/eipalloc-endpoint
          Sid: TakeEndpoint
        - Action:
            - ec2:AssociateAddress
          Condition:
            StringEquals:
              aws:ResourceTag/devctl:role:
                - worker
              aws:ResourceTag/devctl:stack:
                - aws
          Effect: Allow
          Resource:
            - arn:aws:ec2:eu-central-1:*:instance/*
            - arn:aws:ec2:eu-central-1:*:network-interface/*
          Sid: GiveItToWorkers
      Version: "2012-10-17"
    role: devctl-aws-worker
  after:
    - Eip endpoint
    - Role worker
Route internet:
  inputs:
    destinationCidrBlock: 0.0.0.0/0
    gatewayId: id of network
    routeTableId: id of public
  after:
    - InternetGateway network
    - RouteTable public
RouteTable public:
  inputs:
    tags:
      Name: devctl-aws-public
      devctl:made: e9b6d048158a/public
      devctl:stack: aws
    vpcId: id of network
  after:
    - Authority authority
    - Vpc network
RouteTableAssociation eu-central-1a:
  inputs:
    routeTableId: id of public
    subnetId: id of eu-central-1a
  after:
    - RouteTable public
    - Subnet eu-central-1a
RouteTableAssociation eu-central-1b:
  inputs:
    routeTableId: id of public
    subnetId: id of eu-central-1b
  after:
    - RouteTable public
    - Subnet eu-central-1b
RouteTableAssociation eu-central-1c:
  inputs:
    routeTableId: id of public
    subnetId: id of eu-central-1c
  after:
    - RouteTable public
    - Subnet eu-central-1c
SecurityGroup data:
  inputs:
    description: The data nodes of stack aws
    name: devctl-aws-data
    tags:
      Name: devctl-aws-data
      devctl:made: e9b6d048158a/data
      devctl:role: data
      devctl:stack: aws
    vpcId: id of network
  after:
    - Authority authority
    - Vpc network
SecurityGroup ec2:
  inputs:
    description: The API of EC2 for workers of stack aws
    name: devctl-aws-ec2
    tags:
      Name: devctl-aws-ec2
      devctl:made: e9b6d048158a/ec2
      devctl:stack: aws
    vpcId: id of network
  after:
    - Authority authority
    - Vpc network
SecurityGroup main:
  inputs:
    description: The main nodes of stack aws
    name: devctl-aws-main
    tags:
      Name: devctl-aws-main
      devctl:made: e9b6d048158a/main
      devctl:role: main
      devctl:stack: aws
    vpcId: id of network
  after:
    - Authority authority
    - Vpc network
SecurityGroup worker:
  inputs:
    description: The worker nodes of stack aws
    name: devctl-aws-worker
    tags:
      Name: devctl-aws-worker
      devctl:made: e9b6d048158a/worker
      devctl:role: worker
      devctl:stack: aws
    vpcId: id of network
  after:
    - Authority authority
    - Vpc network
SecurityGroupRule data-agent-from-main-9445:
  inputs:
    description: e9b6d048158a/data-agent-from-main
    fromPort: 9445
    protocol: tcp
    securityGroupId: id of data
    sourceSecurityGroupId: id of main
    toPort: 9445
    type: ingress
  after:
    - Authority authority
    - SecurityGroup data
    - SecurityGroup main
SecurityGroupRule data-redis-bus-from-data-17101-17103:
  inputs:
    description: e9b6d048158a/data-redis-bus-from-data
    fromPort: 17101
    protocol: tcp
    securityGroupId: id of data
    self: true
    toPort: 17103
    type: ingress
  after:
    - Authority authority
    - SecurityGroup data
SecurityGroupRule data-redis-from-data-7101-7103:
  inputs:
    description: e9b6d048158a/data-redis-from-data
    fromPort: 7101
    protocol: tcp
    securityGroupId: id of data
    self: true
    toPort: 7103
    type: ingress
  after:
    - Authority authority
    - SecurityGroup data
SecurityGroupRule data-redis-from-main-7101-7103:
  inputs:
    description: e9b6d048158a/data-redis-from-main
    fromPort: 7101
    protocol: tcp
    securityGroupId: id of data
    sourceSecurityGroupId: id of main
    toPort: 7103
    type: ingress
  after:
    - Authority authority
    - SecurityGroup data
    - SecurityGroup main
SecurityGroupRule data-redis-from-worker-7101-7103:
  inputs:
    description: e9b6d048158a/data-redis-from-worker
    fromPort: 7101
    protocol: tcp
    securityGroupId: id of data
    sourceSecurityGroupId: id of worker
    toPort: 7103
    type: ingress
  after:
    - Authority authority
    - SecurityGroup data
    - SecurityGroup worker
SecurityGroupRule data-redis-replicas-from-data-17201-17212:
  inputs:
    description: e9b6d048158a/data-redis-replicas-from-data
    fromPort: 17201
    protocol: tcp
    securityGroupId: id of data
    self: true
    toPort: 17212
    type: ingress
  after:
    - Authority authority
    - SecurityGroup data
SecurityGroupRule data-ssh-from-main-22:
  inputs:
    description: e9b6d048158a/data-ssh-from-main
    fromPort: 22
    protocol: tcp
    securityGroupId: id of data
    sourceSecurityGroupId: id of main
    toPort: 22
    type: ingress
  after:
    - Authority authority
    - SecurityGroup data
    - SecurityGroup main
SecurityGroupRule data-tcp-22-from-192.0.2.0/24:
  inputs:
    cidrBlocks:
      - 192.0.2.0/24
    description: e9b6d048158a/data-ssh-from-admins
    fromPort: 22
    protocol: tcp
    securityGroupId: id of data
    toPort: 22
    type: ingress
  after:
    - Authority authority
    - SecurityGroup data
SecurityGroupRule data-to-nodes:
  inputs:
    cidrBlocks:
      - 10.10.0.0/16
    description: e9b6d048158a/data-to-nodes
    fromPort: 0
    protocol: "-1"
    securityGroupId: id of data
    toPort: 0
    type: egress
  after:
    - Authority authority
    - SecurityGroup data
SecurityGroupRule data-to-s3-443:
  inputs:
    description: e9b6d048158a/data-to-s3
    fromPort: 443
    prefixListIds:
      - pl-s3
    protocol: tcp
    securityGroupId: id of data
    toPort: 443
    type: egress
  after:
    - Authority authority
    - SecurityGroup data
    - VpcEndpoint s3
SecurityGroupRule ec2:
  inputs:
    description: e9b6d048158a/ec2
    fromPort: 443
    protocol: tcp
    securityGroupId: id of ec2
    sourceSecurityGroupId: id of worker
    toPort: 443
    type: ingress
  after:
    - Authority authority
    - SecurityGroup ec2
    - SecurityGroup worker
SecurityGroupRule main-agent-from-main-9445:
  inputs:
    description: e9b6d048158a/main-agent-from-main
    fromPort: 9445
    protocol: tcp
    securityGroupId: id of main
    self: true
    toPort: 9445
    type: ingress
  after:
    - Authority authority
    - SecurityGroup main
SecurityGroupRule main-controller-from-data-9443:
  inputs:
    description: e9b6d048158a/main-controller-from-data
    fromPort: 9443
    protocol: tcp
    securityGroupId: id of main
    sourceSecurityGroupId: id of data
    toPort: 9443
    type: ingress
  after:
    - Authority authority
    - SecurityGroup data
    - SecurityGroup main
SecurityGroupRule main-controller-from-worker-9443:
  inputs:
    description: e9b6d048158a/main-controller-from-worker
    fromPort: 9443
    protocol: tcp
    securityGroupId: id of main
    sourceSecurityGroupId: id of worker
    toPort: 9443
    type: ingress
  after:
    - Authority authority
    - SecurityGroup main
    - SecurityGroup worker
SecurityGroupRule main-etcd-from-data-2379:
  inputs:
    description: e9b6d048158a/main-etcd-from-data
    fromPort: 2379
    protocol: tcp
    securityGroupId: id of main
    sourceSecurityGroupId: id of data
    toPort: 2379
    type: ingress
  after:
    - Authority authority
    - SecurityGroup data
    - SecurityGroup main
SecurityGroupRule main-etcd-from-main-2379:
  inputs:
    description: e9b6d048158a/main-etcd-from-main
    fromPort: 2379
    protocol: tcp
    securityGroupId: id of main
    self: true
    toPort: 2379
    type: ingress
  after:
    - Authority authority
    - SecurityGroup main
SecurityGroupRule main-etcd-from-worker-2379:
  inputs:
    description: e9b6d048158a/main-etcd-from-worker
    fromPort: 2379
    protocol: tcp
    securityGroupId: id of main
    sourceSecurityGroupId: id of worker
    toPort: 2379
    type: ingress
  after:
    - Authority authority
    - SecurityGroup main
    - SecurityGroup worker
SecurityGroupRule main-etcd-peers-from-main-2380:
  inputs:
    description: e9b6d048158a/main-etcd-peers-from-main
    fromPort: 2380
    protocol: tcp
    securityGroupId: id of main
    self: true
    toPort: 2380
    type: ingress
  after:
    - Authority authority
    - SecurityGroup main
SecurityGroupRule main-tcp-22-from-192.0.2.0/24:
  inputs:
    cidrBlocks:
      - 192.0.2.0/24
    description: e9b6d048158a/main-ssh-from-admins
    fromPort: 22
    protocol: tcp
    securityGroupId: id of main
    toPort: 22
    type: ingress
  after:
    - Authority authority
    - SecurityGroup main
SecurityGroupRule main-tcp-443-to-0.0.0.0/0:
  inputs:
    cidrBlocks:
      - 0.0.0.0/0
    description: e9b6d048158a/main-to-https
    fromPort: 443
    protocol: tcp
    securityGroupId: id of main
    toPort: 443
    type: egress
  after:
    - Authority authority
    - SecurityGroup main
SecurityGroupRule main-tcp-9443-from-192.0.2.0/24:
  inputs:
    cidrBlocks:
      - 192.0.2.0/24
    description: e9b6d048158a/main-controller-from-admins
    fromPort: 9443
    protocol: tcp
    securityGroupId: id of main
    toPort: 9443
    type: ingress
  after:
    - Authority authority
    - SecurityGroup main
SecurityGroupRule main-to-nodes:
  inputs:
    cidrBlocks:
      - 10.10.0.0/16
    description: e9b6d048158a/main-to-nodes
    fromPort: 0
    protocol: "-1"
    securityGroupId: id of main
    toPort: 0
    type: egress
  after:
    - Authority authority
    - SecurityGroup main
SecurityGroupRule worker-agent-from-main-9445:
  inputs:
    description: e9b6d048158a/worker-agent-from-main
    fromPort: 9445
    protocol: tcp
    securityGroupId: id of worker
    sourceSecurityGroupId: id of main
    toPort: 9445
    type: ingress
  after:
    - Authority authority
    - SecurityGroup main
    - SecurityGroup worker
SecurityGroupRule worker-endpoint-from-worker-7010:
  inputs:
    description: e9b6d048158a/worker-endpoint-from-worker
    fromPort: 7010
    protocol: tcp
    securityGroupId: id of worker
    self: true
    toPort: 7010
    type: ingress
  after:
    - Authority authority
    - SecurityGroup worker
SecurityGroupRule worker-instances-from-worker-20000-29999:
  inputs:
    description: e9b6d048158a/worker-instances-from-worker
    fromPort: 20000
    protocol: tcp
    securityGroupId: id of worker
    self: true
    toPort: 29999
    type: ingress
  after:
    - Authority authority
    - SecurityGroup worker
SecurityGroupRule worker-members-from-worker-17201-17212:
  inputs:
    description: e9b6d048158a/worker-members-from-worker
    fromPort: 17201
    protocol: tcp
    securityGroupId: id of worker
    self: true
    toPort: 17212
    type: ingress
  after:
    - Authority authority
    - SecurityGroup worker
SecurityGroupRule worker-shards-from-worker-7101-7103:
  inputs:
    description: e9b6d048158a/worker-shards-from-worker
    fromPort: 7101
    protocol: tcp
    securityGroupId: id of worker
    self: true
    toPort: 7103
    type: ingress
  after:
    - Authority authority
    - SecurityGroup worker
SecurityGroupRule worker-ssh-from-main-22:
  inputs:
    description: e9b6d048158a/worker-ssh-from-main
    fromPort: 22
    protocol: tcp
    securityGroupId: id of worker
    sourceSecurityGroupId: id of main
    toPort: 22
    type: ingress
  after:
    - Authority authority
    - SecurityGroup main
    - SecurityGroup worker
SecurityGroupRule worker-tcp-22-from-192.0.2.0/24:
  inputs:
    cidrBlocks:
      - 192.0.2.0/24
    description: e9b6d048158a/worker-ssh-from-admins
    fromPort: 22
    protocol: tcp
    securityGroupId: id of worker
    toPort: 22
    type: ingress
  after:
    - Authority authority
    - SecurityGroup worker
SecurityGroupRule worker-tcp-443-to-0.0.0.0/0:
  inputs:
    cidrBlocks:
      - 0.0.0.0/0
    description: e9b6d048158a/worker-to-https
    fromPort: 443
    protocol: tcp
    securityGroupId: id of worker
    toPort: 443
    type: egress
  after:
    - Authority authority
    - SecurityGroup worker
SecurityGroupRule worker-tcp-7010-from-203.0.113.0/24:
  inputs:
    cidrBlocks:
      - 203.0.113.0/24
    description: e9b6d048158a/worker-redis-from-clients
    fromPort: 7010
    protocol: tcp
    securityGroupId: id of worker
    toPort: 7010
    type: ingress
  after:
    - Authority authority
    - SecurityGroup worker
SecurityGroupRule worker-tcp-7020-from-192.0.2.0/24:
  inputs:
    cidrBlocks:
      - 192.0.2.0/24
    description: e9b6d048158a/worker-stats-from-admins
    fromPort: 7020
    protocol: tcp
    securityGroupId: id of worker
    toPort: 7020
    type: ingress
  after:
    - Authority authority
    - SecurityGroup worker
SecurityGroupRule worker-tcp-7101-7103-from-203.0.113.0/24:
  inputs:
    cidrBlocks:
      - 203.0.113.0/24
    description: e9b6d048158a/worker-shards-from-clients
    fromPort: 7101
    protocol: tcp
    securityGroupId: id of worker
    toPort: 7103
    type: ingress
  after:
    - Authority authority
    - SecurityGroup worker
SecurityGroupRule worker-tcp-8080-from-203.0.113.0/24:
  inputs:
    cidrBlocks:
      - 203.0.113.0/24
    description: e9b6d048158a/worker-port-8080-from-clients
    fromPort: 8080
    protocol: tcp
    securityGroupId: id of worker
    toPort: 8080
    type: ingress
  after:
    - Authority authority
    - SecurityGroup worker
SecurityGroupRule worker-tcp-17201-17212-from-203.0.113.0/24:
  inputs:
    cidrBlocks:
      - 203.0.113.0/24
    description: e9b6d048158a/worker-members-from-clients
    fromPort: 17201
    protocol: tcp
    securityGroupId: id of worker
    toPort: 17212
    type: ingress
  after:
    - Authority authority
    - SecurityGroup worker
SecurityGroupRule worker-to-nodes:
  inputs:
    cidrBlocks:
      - 10.10.0.0/16
    description: e9b6d048158a/worker-to-nodes
    fromPort: 0
    protocol: "-1"
    securityGroupId: id of worker
    toPort: 0
    type: egress
  after:
    - Authority authority
    - SecurityGroup worker
SecurityGroupRule worker-tunnel-from-worker-4789:
  inputs:
    description: e9b6d048158a/worker-tunnel-from-worker
    fromPort: 4789
    protocol: udp
    securityGroupId: id of worker
    self: true
    toPort: 4789
    type: ingress
  after:
    - Authority authority
    - SecurityGroup worker
SecurityGroupRule worker-vrrp-from-worker:
  inputs:
    description: e9b6d048158a/worker-vrrp-from-worker
    fromPort: 0
    protocol: "112"
    securityGroupId: id of worker
    self: true
    toPort: 0
    type: ingress
  after:
    - Authority authority
    - SecurityGroup worker
Subnet eu-central-1a:
  inputs:
    availabilityZone: eu-central-1a
    cidrBlock: 10.10.0.0/19
    tags:
      Name: devctl-aws-eu-central-1a
      devctl:made: e9b6d048158a/eu-central-1a
      devctl:stack: aws
    vpcId: id of network
  after:
    - Authority authority
    - Vpc network
Subnet eu-central-1b:
  inputs:
    availabilityZone: eu-central-1b
    cidrBlock: 10.10.32.0/19
    tags:
      Name: devctl-aws-eu-central-1b
      devctl:made: e9b6d048158a/eu-central-1b
      devctl:stack: aws
    vpcId: id of network
  after:
    - Authority authority
    - Vpc network
Subnet eu-central-1c:
  inputs:
    availabilityZone: eu-central-1c
    cidrBlock: 10.10.64.0/19
    tags:
      Name: devctl-aws-eu-central-1c
      devctl:made: e9b6d048158a/eu-central-1c
      devctl:stack: aws
    vpcId: id of network
  after:
    - Authority authority
    - Vpc network
SubnetCidrReservation eu-central-1a:
  inputs:
    cidrBlock: 10.10.0.0/20
    description: Main and data nodes
    reservationType: explicit
    subnetId: id of eu-central-1a
  after:
    - Subnet eu-central-1a
SubnetCidrReservation eu-central-1b:
  inputs:
    cidrBlock: 10.10.32.0/20
    description: Main and data nodes
    reservationType: explicit
    subnetId: id of eu-central-1b
  after:
    - Subnet eu-central-1b
SubnetCidrReservation eu-central-1c:
  inputs:
    cidrBlock: 10.10.64.0/20
    description: Main and data nodes
    reservationType: explicit
    subnetId: id of eu-central-1c
  after:
    - Subnet eu-central-1c
Vpc network:
  inputs:
    cidrBlock: 10.10.0.0/16
    enableDnsHostnames: true
    enableDnsSupport: true
    tags:
      Name: devctl-aws
      devctl:made: e9b6d048158a/network
      devctl:stack: aws
  after:
    - Authority authority
VpcEndpoint ec2:
  inputs:
    privateDnsEnabled: true
    securityGroupIds:
      - id of ec2
    serviceName: com.amazonaws.eu-central-1.ec2
    subnetIds:
      - id of eu-central-1a
      - id of eu-central-1b
      - id of eu-central-1c
    tags:
      Name: devctl-aws-ec2
      devctl:made: e9b6d048158a/ec2
      devctl:stack: aws
    vpcEndpointType: Interface
    vpcId: id of network
  after:
    - Authority authority
    - Route internet
    - RouteTableAssociation eu-central-1a
    - RouteTableAssociation eu-central-1b
    - RouteTableAssociation eu-central-1c
    - SecurityGroup ec2
    - SecurityGroupRule data-agent-from-main-9445
    - SecurityGroupRule data-redis-bus-from-data-17101-17103
    - SecurityGroupRule data-redis-from-data-7101-7103
    - SecurityGroupRule data-redis-from-main-7101-7103
    - SecurityGroupRule data-redis-from-worker-7101-7103
    - SecurityGroupRule data-redis-replicas-from-data-17201-17212
    - SecurityGroupRule data-ssh-from-main-22
    - SecurityGroupRule data-tcp-22-from-192.0.2.0/24
    - SecurityGroupRule data-to-nodes
    - SecurityGroupRule data-to-s3-443
    - SecurityGroupRule ec2
    - SecurityGroupRule main-agent-from-main-9445
    - SecurityGroupRule main-controller-from-data-9443
    - SecurityGroupRule main-controller-from-worker-9443
    - SecurityGroupRule main-etcd-from-data-2379
    - SecurityGroupRule main-etcd-from-main-2379
    - SecurityGroupRule main-etcd-from-worker-2379
    - SecurityGroupRule main-etcd-peers-from-main-2380
    - SecurityGroupRule main-tcp-22-from-192.0.2.0/24
    - SecurityGroupRule main-tcp-443-to-0.0.0.0/0
    - SecurityGroupRule main-tcp-9443-from-192.0.2.0/24
    - SecurityGroupRule main-to-nodes
    - SecurityGroupRule worker-agent-from-main-9445
    - SecurityGroupRule worker-endpoint-from-worker-7010
    - SecurityGroupRule worker-instances-from-worker-20000-29999
    - SecurityGroupRule worker-members-from-worker-17201-17212
    - SecurityGroupRule worker-shards-from-worker-7101-7103
    - SecurityGroupRule worker-ssh-from-main-22
    - SecurityGroupRule worker-tcp-17201-17212-from-203.0.113.0/24
    - SecurityGroupRule worker-tcp-22-from-192.0.2.0/24
    - SecurityGroupRule worker-tcp-443-to-0.0.0.0/0
    - SecurityGroupRule worker-tcp-7010-from-203.0.113.0/24
    - SecurityGroupRule worker-tcp-7020-from-192.0.2.0/24
    - SecurityGroupRule worker-tcp-7101-7103-from-203.0.113.0/24
    - SecurityGroupRule worker-tcp-8080-from-203.0.113.0/24
    - SecurityGroupRule worker-to-nodes
    - SecurityGroupRule worker-tunnel-from-worker-4789
    - SecurityGroupRule worker-vrrp-from-worker
    - Subnet eu-central-1a
    - Subnet eu-central-1b
    - Subnet eu-central-1c
    - SubnetCidrReservation eu-central-1a
    - SubnetCidrReservation eu-central-1b
    - SubnetCidrReservation eu-central-1c
    - Vpc network
    - VpcEndpoint s3
VpcEndpoint s3:
  inputs:
    policy:
      Statement:
        - Action:
            - s3:GetObject
            - s3:ListBucket
            - s3:PutObject
          Effect: Allow
          Principal: '*'
          Resource:
            - arn:aws:s3:::devctl-aws-aws-example-com
            - arn:aws:s3:::devctl-aws-aws-example-com/*
          Sid: OwnBucket
      Version: "2012-10-17"
    routeTableIds:
      - id of public
    serviceName: com.amazonaws.eu-central-1.s3
    tags:
      Name: devctl-aws-s3
      devctl:made: e9b6d048158a/s3
      devctl:stack: aws
    vpcEndpointType: Gateway
    vpcId: id of network
  after:
    - Authority authority
    - RouteTable public
    - Vpc network
aws aws:
  inputs:
    region: eu-central-1
    skipCredentialsValidation: false
    skipRegionValidation: true
