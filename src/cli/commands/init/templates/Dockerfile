# The project with its dependencies, for faultline/kubernetes.yaml.
FROM node:24-slim
WORKDIR /project
COPY . .
RUN npm ci && npm cache clean --force
USER node
