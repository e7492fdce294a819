#compdef pactctl
eval "$(pactctl completion zsh)" && _pactctl "$@"
