apiVersion: v2
name: sample-chart
version: 1.0.0
