apiVersion: v2
name: esrbridge
description: Carries people and training records between the NHS Electronic Staff Record and a learning management system.
type: application
version: 0.7.0
appVersion: 0.7.0
# 1.27 is the first version with matchLabelKeys, which spreads the pods of each revision over the nodes separately.
kubeVersion: ">=1.27.0-0"
