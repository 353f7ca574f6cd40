# Volumes in S3-compatible storage, using the JuiceFS CSI driver (https://juicefs.com/docs/csi). Use the class as
# `storage.files.storageClass` and `storage.archive.storageClass`.
#
# JuiceFS stores metadata in a database and only content in the bucket, so renames are atomic. Drivers that mount a
# bucket directly (Mountpoint for Amazon S3) cannot rename files and will not work. See docs/reference/deployment.md#volumes for
# the file system requirements.
#
# The Secret juicefs has the keys name, metaurl, storage (s3), bucket, access-key and secret-key.
apiVersion: storage.k8s.io/v1
kind: StorageClass
metadata:
  name: esrbridge-s3
provisioner: csi.juicefs.com
reclaimPolicy: Retain
parameters:
  csi.storage.k8s.io/provisioner-secret-name: juicefs
  csi.storage.k8s.io/provisioner-secret-namespace: esrbridge
  csi.storage.k8s.io/node-publish-secret-name: juicefs
  csi.storage.k8s.io/node-publish-secret-namespace: esrbridge
