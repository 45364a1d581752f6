using System.Diagnostics.CodeAnalysis;
using System.Globalization;
using Barnabas.App.Commands;
using Barnabas.Broker.Config.Loading;
using Barnabas.Broker.LocalCluster;

namespace Barnabas.App.Start;

/// <summary>What <c>barnabas start</c> was told. Immutable.</summary>
/// <param name="File">The properties file; null for none.</param>
/// <param name="Data">From <c>--data</c>.</param>
/// <param name="Listen">From <c>--listen</c>.</param>
/// <param name="Settings">From <c>--config</c>, in order.</param>
/// <param name="Verbose">Whether everything is logged, stack traces included.</param>
/// <param name="Quiet">Whether only warnings and errors are logged.</param>
/// <param name="AllowPublic">From <c>--insecure-allow-public</c>.</param>
/// <param name="IsStrict">From <c>--strict</c>.</param>
/// <param name="Nodes">From <c>--nodes</c>.</param>
/// <param name="User">From <c>--user</c>.</param>
/// <param name="PasswordFile">From <c>--password-file</c>.</param>
/// <param name="Save">From <c>--save</c>.</param>
/// <param name="Tls">From <c>--tls</c>.</param>
/// <param name="IsMember">Whether another process of the program has started this one and others, each a node.</param>
internal sealed record StartArguments(
    string? File = null,
    string? Data = null,
    string? Listen = null,
    IReadOnlyList<KeyValuePair<string, string>>? Settings = null,
    bool Verbose = false,
    bool Quiet = false,
    bool AllowPublic = false,
    bool IsStrict = false,
    int Nodes = 1,
    bool IsMember = false,
    string? User = null,
    string? PasswordFile = null,
    string? Tls = null,
    string? Save = null)
{
    /// <summary>The first word behind <c>start</c> for a member. Not for people.</summary>
    public const string Member = "--member";

    /// <summary>
    /// Reads what follows <c>start</c>. False with a sentence in <paramref name="problem"/> for a call that is wrong, and without one for a
    /// call for help.
    /// </summary>
    public static bool TryParse(ReadOnlySpan<string> args, [NotNullWhen(true)] out StartArguments? parsed, out string? problem)
    {
        string? file = null, data = null, listen = null, user = null, passwordFile = null, tls = null, save = null;
        bool verbose = false, quiet = false, allowPublic = false, strict = false, member = false;
        var nodes = 1;
        var settings = new List<KeyValuePair<string, string>>();
        parsed = null;
        problem = null;
        for (var i = 0; i < args.Length; i++)
        {
            // --name=value is --name value; the value of --config has an equals sign of its own.
            var name = args[i];
            string? value = null;
            if (name.StartsWith("--", StringComparison.Ordinal) && name.IndexOf('=') is > 0 and var at)
            {
                (name, value) = (name[..at], name[(at + 1)..]);
            }

            if (name is "--data" or "--listen" or "--config" or "--nodes" or "--user" or "--tls" or LoginFile.Option or PasswordInput.FileOption)
            {
                value ??= ++i < args.Length ? args[i] : "";
                if (value.Length == 0)
                {
                    problem = $"{name} needs a value: {name} {Example(name)}";
                    return false;
                }
            }
            else if (value is not null && name is ("--verbose" or "--quiet" or "--insecure-allow-public" or "--strict"))
            {
                problem = $"{name} takes no value";
                return false;
            }

            switch (name)
            {
                case "--data":
                    data = value;
                    break;
                case "--listen":
                    listen = value;
                    break;
                case "--user":
                    user = value;
                    break;
                case LoginFile.Option:
                    save = value;
                    break;
                case "--tls":
                    tls = value;
                    break;
                case PasswordInput.FileOption:
                    passwordFile = value;
                    break;
                case "--config" when value!.IndexOf('=') is > 0 and var secret && ConfigLoader.IsSecret(value[..secret]) && !value[(secret + 1)..].StartsWith("${", StringComparison.Ordinal):
                    problem = $"--config {value[..secret]}: everybody on this machine can read a command line; put the secret into a properties file, or into an "
                        + "environment variable";
                    return false;
                case "--config" when value!.IndexOf('=') is > 0 and var equals:
                    settings.Add(new KeyValuePair<string, string>(value[..equals], value[(equals + 1)..]));
                    break;
                case "--config":
                    problem = System.IO.File.Exists(value) ? $"--config sets a single key; name the file without it: barnabas start {value}"
                        : $"--config {value}: expected KEY=VALUE";
                    return false;
                case "--nodes" when int.TryParse(value, NumberStyles.None, CultureInfo.InvariantCulture, out nodes) && FleetPlan.IsCount(nodes):
                    break;
                case "--nodes":
                    problem = $"--nodes {value}: there can be {FleetPlan.Counts}; one node more than an odd number survives no more failures";
                    return false;
                case Member:
                    member = true;
                    break;
                case "--verbose":
                    verbose = true;
                    break;
                case "--quiet":
                    quiet = true;
                    break;
                case "--insecure-allow-public":
                    allowPublic = true;
                    break;
                case "--strict":
                    strict = true;
                    break;
                case "--help" or "-h" or "-?":
                    return false;
                case "":
                    problem = "an argument is empty; is a variable of the shell not set?";
                    return false;
                case var _ when name.StartsWith('-'):
                    problem = WrongCall.Option(name);
                    return false;
                case var _ when file is not null:
                    problem = $"start takes one properties file, and {file} and {name} are two";
                    return false;
                default:
                    file = name;
                    break;
            }
        }

        problem = user is null && passwordFile is not null ? $"{PasswordInput.FileOption} is for the password of --user NAME"
            : user is null && save is not null ? $"{LoginFile.Option} writes a file with which --user NAME logs in"
            : save is not null && passwordFile is not null ? LoginFile.HasPassword
            : user is not null && nodes > 1 ? "--user is for one node; several nodes need a server.properties with SASL, each"
            : tls is not null && nodes > 1 ? "--tls is for one node; several nodes need a server.properties with TLS, each"
            : null;
        if (problem is not null)
        {
            return false;
        }

        parsed = new StartArguments(file, data, listen, settings, verbose, quiet, allowPublic, strict, nodes, member, user, passwordFile, tls, save);
        return true;
    }

    /// <summary>The same as the configuration takes it, with the environment of this process.</summary>
    public ConfigInputs ToInputs(IEnumerable<KeyValuePair<string, string>> environment) => new()
    {
        File = File,
        Environment = environment,
        Flags = Settings ?? [],
        Data = Data,
        Listen = Listen,
        AllowPublic = AllowPublic,
        IsStrict = IsStrict,
        User = User,
        Tls = Tls,
    };

    /// <summary>The words that are read as these arguments, but for <see cref="Nodes"/>, <see cref="IsMember"/>, <see cref="User"/> and <see cref="Tls"/>.</summary>
    public IEnumerable<string> ToWords()
    {
        IEnumerable<string?> words =
        [
            File,
            .. Data is null ? [] : (string[])["--data", Data],
            .. Listen is null ? [] : (string[])["--listen", Listen],
            .. (Settings ?? []).SelectMany(setting => (string[])["--config", $"{setting.Key}={setting.Value}"]),
            Verbose ? "--verbose" : null,
            Quiet ? "--quiet" : null,
            AllowPublic ? "--insecure-allow-public" : null,
            IsStrict ? "--strict" : null,
        ];
        return words.OfType<string>();
    }

    private static string Example(string option) =>
        option switch { "--data" => "DIR", "--listen" => "HOST:PORT", "--nodes" => "3", "--user" => "admin", "--tls" => "node.pem", LoginFile.Option => "admin.properties", PasswordInput.FileOption => "FILE", _ => "KEY=VALUE" };
}
