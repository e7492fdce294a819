# Makes a submission from the reply to a request for a new application.
{
  "application-id": .["application-id"],
  "application-name": $name,
  "am-container-spec": {commands: {command: "true"}},
  resource: {memory: 1024, vCores: 1}
}
