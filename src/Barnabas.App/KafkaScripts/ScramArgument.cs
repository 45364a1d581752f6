using System.Globalization;
using System.Text.RegularExpressions;
using Barnabas.Broker.Config.Security;
using Barnabas.Cluster.Controller.Security;
using Barnabas.Cluster.Metadata;
using Barnabas.Protocol;
using Barnabas.Protocol.Sasl;

namespace Barnabas.App.KafkaScripts;

/// <summary>
/// Parses the SCRAM argument of Kafka's tools: <c>SCRAM-SHA-256=[name=alice,password=secret]</c>, or <c>iterations</c>, <c>salt</c> and
/// <c>saltedpassword</c> for a hashed password. No message contains the password. Stateless.
/// </summary>
internal static partial class ScramArgument
{
    /// <summary>Returns the metadata record of the credential.</summary>
    /// <exception cref="ArgumentException">The text is invalid.</exception>
    /// <exception cref="PlatformNotSupportedException">The host has no cryptography library.</exception>
    public static MetadataRecord Parse(string text)
    {
        CryptoLibrary.Check("--add-scram needs");
        var separator = text.IndexOf('=');
        if (separator < 0 || ScramHash.Find(text[..separator]) is not { } hash || text[(separator + 1)..] is not ['[', .. var inside, ']'])
        {
            throw new ArgumentException(
                "--add-scram: expected SCRAM-SHA-256=[name=NAME,password=PASSWORD], or the same with SCRAM-SHA-512"
            );
        }

        var fields = Fields()
            .Matches(inside)
            .ToDictionary(
                field => field.Groups["name"].Value,
                field => field.Groups["value"].Value is ['"', .. var quoted, '"'] ? quoted : field.Groups["value"].Value
            );
        var name = fields.GetValueOrDefault("name");
        var password = fields.GetValueOrDefault("password");
        var salted = fields.GetValueOrDefault("saltedpassword");
        var iterations = ScramHash.MinIterations;
        var saltText = fields.GetValueOrDefault("salt");
        var salt =
            saltText is null ? BootstrapUser.NewSalt()
            : ScramText.TryDecode(saltText, out var bytes) ? bytes
            : throw new ArgumentException("--add-scram: the salt is not valid Base64");
        if (string.IsNullOrEmpty(name) || password is null == salted is null)
        {
            throw new ArgumentException("--add-scram needs a name, and either password or saltedpassword");
        }

        if (
            fields.TryGetValue("iterations", out var count)
            && (
                !int.TryParse(count, NumberStyles.None, CultureInfo.InvariantCulture, out iterations)
                || iterations is < ScramHash.MinIterations or > ScramHash.MaxIterations
            )
        )
        {
            throw new ArgumentException($"--add-scram: iterations must be from {ScramHash.MinIterations} to {ScramHash.MaxIterations}");
        }

        return password is not null ? BootstrapUser.CreateRecord(hash, name, password, salt, iterations)
            : saltText is not null && ScramText.TryDecode(salted, out var saltedBytes)
                ? ScramChanges.CreateRecord(hash, name, salt, saltedBytes, iterations)
            : throw new ArgumentException("--add-scram: saltedpassword must be Base64, and needs a salt");
    }

    [GeneratedRegex("""(?<name>\w+)=(?<value>"[^"]*"|[^,]*)(,|$)""")]
    private static partial Regex Fields();
}
