using System.Globalization;
using Barnabas.Client.Administering;

namespace Barnabas.App.KafkaScripts;

/// <summary><c>kafka-delegation-tokens</c>. Stateless.</summary>
internal static class DelegationTokensTool
{
    private const string Row = "\n{0,-15} {1,-30} {2,-15} {3,-15} {4,-25} {5,-15} {6,-15} {7,-15}\n";

    public static KafkaTool Create() =>
        new(
            "kafka-delegation-tokens",
            """
            bootstrap-server= command-config= create renew expire describe owner-principal= renewer-principal= max-life-time-period= renew-time-period=
            expiry-time-period= hmac=
            """,
            new Dictionary<string, string>(),
            RunAsync
        );

    private static async Task<int> RunAsync(ToolOptions arguments, TextWriter output, CancellationToken cancellationToken)
    {
        var action = arguments.GetAction("create", "renew", "expire", "describe");
        var (periodOption, allowed) = action switch
        {
            "create" => ("max-life-time-period", "owner-principal renewer-principal"),
            "renew" => ("renew-time-period", "hmac"),
            "expire" => ("expiry-time-period", "hmac"),
            _ => ("", "owner-principal"),
        };
        arguments.AllowOnly(action, $"{allowed} {periodOption}");

        // Delegation tokens need an authenticated connection.
        arguments.Require("command-config");
        var periodMs = action == "describe" ? 0 : ParsePeriod(arguments.GetRequired(periodOption), periodOption);
        var key = action is "renew" or "expire" ? ParseHmac(arguments.GetRequired("hmac")) : [];
        TimeSpan? period =
            periodMs < 0 ? null : TimeSpan.FromMilliseconds(Math.Min(periodMs, long.MaxValue / TimeSpan.TicksPerMillisecond));
        string[] owners = [.. arguments.GetValues("owner-principal")],
            renewers = [.. arguments.GetValues("renewer-principal")];

        // Validates the principals before anything is printed.
        Array.ForEach([.. owners, .. renewers], principal => TokenAdmin.Split(principal));
        if (action == "create" && owners.Length > 1)
        {
            throw new ArgumentException("a token has one owner; pass --owner-principal once");
        }

        var admin = arguments.CreateAdmin();
        await using var _ = admin.ConfigureAwait(false);
        switch (action)
        {
            case "create":
                output.WriteLine(
                    $"Calling create token operation with renewers :{FormatList(renewers)} , max-life-time-period :{periodMs}"
                );
                var created = await admin
                    .Tokens.CreateAsync(owners is [var owner] ? owner : null, renewers, period, cancellationToken)
                    .ConfigureAwait(false);
                output.WriteLine($"Created delegation token with tokenId : {created.Id}");
                Write(output, [created]);
                break;
            case "describe":
                output.WriteLine(
                    owners.Length == 0
                        ? "Calling describe token operation for current user."
                        : $"Calling describe token operation for owners: {FormatList(owners)}"
                );

                // Without an owner, this lists all visible tokens. Kafka's tool instead sends an empty owner list, and shows none.
                var found = await admin.Tokens.ListAsync(owners.Length == 0 ? null : owners, cancellationToken).ConfigureAwait(false);
                output.Write($"Total number of tokens : {found.Count}");
                Write(output, found);
                break;
            case "renew":
                output.WriteLine($"Calling renew token operation with hmac :{arguments.GetValue("hmac")} , renew-time-period :{periodMs}");
                output.WriteLine(
                    $"Completed renew operation. New expiry date : "
                        + $"{FormatTime(await admin.Tokens.RenewAsync(key, period, cancellationToken).ConfigureAwait(false))}"
                );
                break;
            default:
                output.WriteLine(
                    $"Calling expire token operation with hmac :{arguments.GetValue("hmac")} , expire-time-period :{periodMs}"
                );
                output.WriteLine(
                    $"Completed expire operation. New expiry date : "
                        + $"{FormatTime(await admin.Tokens.ExpireAsync(key, period, cancellationToken).ConfigureAwait(false))}"
                );
                break;
        }

        return 0;
    }

    private static void Write(TextWriter output, IEnumerable<TokenInfo> tokens)
    {
        output.Write(
            string.Format(
                CultureInfo.InvariantCulture,
                Row,
                "TOKENID",
                "HMAC",
                "OWNER",
                "REQUESTER",
                "RENEWERS",
                "ISSUEDATE",
                "EXPIRYDATE",
                "MAXDATE"
            )
        );
        foreach (var token in tokens)
        {
            output.Write(
                string.Format(
                    CultureInfo.InvariantCulture,
                    Row,
                    token.Id,
                    Convert.ToBase64String(token.Hmac),
                    token.Owner,
                    token.Requester,
                    FormatList(token.Renewers),
                    FormatTime(token.Issued),
                    FormatTime(token.Expires),
                    FormatTime(token.ExpiresAtLatest)
                )
            );
        }
    }

    private static string FormatList(IEnumerable<string> principals) => $"[{string.Join(", ", principals)}]";

    private static string FormatTime(DateTimeOffset time) =>
        time.ToLocalTime().ToString("yyyy-MM-dd'T'HH:mm", CultureInfo.InvariantCulture);

    private static long ParsePeriod(string text, string option) =>
        long.TryParse(text, NumberStyles.AllowLeadingSign, CultureInfo.InvariantCulture, out var periodMs)
            ? periodMs
            : throw new ArgumentException($"--{option} {text}: expected milliseconds, or -1 for the broker's default");

    private static byte[] ParseHmac(string text)
    {
        try
        {
            return Convert.FromBase64String(text);
        }
        catch (FormatException)
        {
            throw new ArgumentException("--hmac: expected the Base64 HMAC that --create printed");
        }
    }
}
