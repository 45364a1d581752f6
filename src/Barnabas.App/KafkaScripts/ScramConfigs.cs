using System.Globalization;
using System.Text.RegularExpressions;
using Barnabas.Client;
using Barnabas.Client.Administering;
using Barnabas.Protocol.Sasl;

namespace Barnabas.App.KafkaScripts;

/// <summary>
/// <c>kafka-configs</c> for SCRAM credentials, which that tool treats as configuration keys:
/// <c>SCRAM-SHA-256=[iterations=8192,password=…]</c>. Stateless.
/// </summary>
internal static partial class ScramConfigs
{
    /// <summary>Whether a key is a SCRAM mechanism.</summary>
    public static bool IsScramKey(string key) => ScramHash.Find(key) is not null;

    /// <summary>Parses the credential changes.</summary>
    /// <param name="changes">The value for each mechanism; null deletes the credential.</param>
    /// <exception cref="ArgumentException">A value is invalid. The message does not contain it.</exception>
    public static IReadOnlyList<ScramChange> Read(IReadOnlyDictionary<string, string?> changes) =>
        [
            .. changes.Select(change =>
                change.Value is null
                    ? new ScramChange(ScramHash.Find(change.Key)!, null, 0)
                    : Read(ScramHash.Find(change.Key)!, change.Value)
            ),
        ];

    /// <summary>Prints the SCRAM credentials of all users, or of one user.</summary>
    public static async Task DescribeAsync(Admin admin, string? name, TextWriter output, CancellationToken cancellationToken)
    {
        foreach (var user in await admin.Users.DescribeAsync(cancellationToken).ConfigureAwait(false))
        {
            if (name is null || user.Name == name)
            {
                output.WriteLine(
                    $"SCRAM credential configs for user-principal '{user.Name}' are "
                        + string.Join(
                            ", ",
                            user.Hashes.OrderBy(hash => hash.Hash.Name, StringComparer.Ordinal)
                                .Select(hash => $"{hash.Hash.Name}=iterations={hash.Iterations}")
                        )
                );
            }
        }
    }

    // Everything after password= is part of the password, including quotes and commas.
    private static ScramChange Read(ScramHash hash, string value)
    {
        if (Value().Match(value) is not { Success: true } match || match.Groups["password"].Length == 0)
        {
            throw new ArgumentException(
                $"--add-config {hash.Name}: expected {hash.Name}=[password=PASSWORD], or [iterations=8192,password=PASSWORD]"
            );
        }

        var iterations = ScramHash.MinIterations;
        return
            match.Groups["iterations"] is { Success: true } iterationsText
            && (
                !int.TryParse(iterationsText.Value, NumberStyles.None, CultureInfo.InvariantCulture, out iterations)
                || iterations is < ScramHash.MinIterations or > ScramHash.MaxIterations
            )
            ? throw new ArgumentException(
                $"--add-config {hash.Name}: iterations must be from {ScramHash.MinIterations} to {ScramHash.MaxIterations}"
            )
            : new ScramChange(hash, match.Groups["password"].Value, iterations);
    }

    [GeneratedRegex("^(iterations=(?<iterations>[^,]*),)?password=(?<password>.*)$", RegexOptions.Singleline)]
    private static partial Regex Value();
}
