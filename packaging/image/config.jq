# Converts the instructions after the last RUN of a Dockerfile, which is the raw input, to the "config" object of an image.
def as_set: map({(.): {}}) | add;

[inputs | capture("^(?<name>[A-Z]+) (?<value>.*)")]
| .[(map(.name) | rindex("RUN")) + 1:]
| reduce .[] as {$name, $value} ({};
    if $name == "ENV" then .Env += [$value]
    elif $name == "USER" then .User = $value
    elif $name == "WORKDIR" then .WorkingDir = $value
    elif $name == "VOLUME" then .Volumes += ($value | split(" ") | as_set)
    elif $name == "EXPOSE" then .ExposedPorts += ($value | split(" ") | map(. + "/tcp") | as_set)
    elif $name == "CMD" then .Cmd = ($value | fromjson)
    elif $name == "HEALTHCHECK" then
      .Healthcheck = ($value
        | capture("^--interval=(?<seconds>[0-9]+)s --start-period=(?<start>[0-9]+)s CMD (?<command>.*)")
          // error("unsupported HEALTHCHECK: \($value)")
        | {Test: (["CMD"] + (.command | fromjson)), Interval: ((.seconds | tonumber) * 1e9), StartPeriod: ((.start | tonumber) * 1e9)})
    else error("unsupported Dockerfile instruction: \($name)")
    end)
