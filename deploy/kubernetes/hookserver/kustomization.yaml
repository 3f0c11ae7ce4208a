# An example of hook servers that can be replaced without a failed call.
apiVersion: kustomize.config.k8s.io/v1beta1
kind: Kustomization
resources:
  - hookserver.yaml
images:
  - {name: example.com/hookserver, newName: example.com/hookserver} # write your image here
