# An application's file, with each form of value. Never edit.
secret: !ENV DATABASE_PASSWORD
---
defaults: &defaults
  cluster: shop
  maxPacket: 900
services:
  gossip:
    <<: *defaults
    name: till ${SHOP_TILL}
    zone: no
    gossip-interval: 1.5s
    maxPacket: 1200
    MaxValueSize: 64KiB
    rumors: off
    weight: null
    tags: {price: "$${amount}", version: 1.10}
