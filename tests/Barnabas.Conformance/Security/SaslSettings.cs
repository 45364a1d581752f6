using Barnabas.Conformance.Support;
using Barnabas.Shared;

namespace Barnabas.Conformance.Security;

/// <summary>Settings for brokers that require SASL, and for their clients. Stateless.</summary>
internal static class SaslSettings
{
    public const string User = "alice",
        Password = "s3\"cr\\et, = €";

    private const string Modules = "org.apache.kafka.common.security.";

    /// <summary>Returns a client's properties for a mechanism.</summary>
    public static string[] Client(string mechanism, string user = User, string password = Password, string more = "") =>
        [
            "security.protocol=SASL_PLAINTEXT",
            $"sasl.mechanism={mechanism}",
            $"sasl.jaas.config={Escape($"{Module(mechanism)} required username=\"{Quote(user)}\" password=\"{Quote(password)}\"{more};")}",
        ];

    /// <summary>Writes a file that only its owner can read, and returns its path.</summary>
    public static string Write(TempFolder folder, string name, params string[] settings)
    {
        var file = folder.At(name);
        File.WriteAllLines(file, settings);
        if (!OperatingSystem.IsWindows())
        {
            File.SetUnixFileMode(file, UnixFileMode.UserRead | UnixFileMode.UserWrite);
        }

        return file;
    }

    /// <summary>Returns the settings of a broker that accepts PLAIN, SCRAM and unsigned OAuth tokens.</summary>
    public static Dictionary<string, string> Broker() =>
        new()
        {
            ["listener.security.protocol.map"] = "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:PLAINTEXT",
            ["sasl.enabled.mechanisms"] = "PLAIN,SCRAM-SHA-256,SCRAM-SHA-512,OAUTHBEARER",
            ["sasl.mechanism.inter.broker.protocol"] = "PLAIN",
            ["listener.name.plaintext.plain.sasl.jaas.config"] = Escape(
                $"{Module("PLAIN")} required username=\"node\" password=\"n0de\" user_node=\"n0de\" "
                    + $"user_{User}=\"{Quote(Password)}\";"
            ),
            ["listener.name.plaintext.scram-sha-256.sasl.jaas.config"] = $"{Module("SCRAM")} required;",
            ["listener.name.plaintext.scram-sha-512.sasl.jaas.config"] = $"{Module("SCRAM")} required;",
            ["listener.name.plaintext.oauthbearer.sasl.jaas.config"] =
                $"{Module("OAUTHBEARER")} required " + $"unsecuredLoginStringClaim_sub=\"node\";",
            ["delegation.token.secret.key"] = "the secret of all nodes",
        };

    /// <summary>Like <see cref="Broker"/>, with SASL on the controller listener too.</summary>
    public static Dictionary<string, string> Cluster() =>
        new(Broker())
        {
            ["listener.security.protocol.map"] = "PLAINTEXT:SASL_PLAINTEXT,CONTROLLER:SASL_PLAINTEXT",
            ["listener.name.controller.sasl.enabled.mechanisms"] = "PLAIN",
            ["listener.name.controller.plain.sasl.jaas.config"] =
                $"{Module("PLAIN")} required username=\"node\" password=\"n0de\" " + $"user_node=\"n0de\";",
            ["sasl.mechanism.controller.protocol"] = "PLAIN",
        };

    private static string Module(string mechanism) =>
        Modules
        + mechanism[0] switch
        {
            'P' => "plain.PlainLoginModule",
            'S' => "scram.ScramLoginModule",
            _ => "oauthbearer.OAuthBearerLoginModule",
        };

    private static string Quote(string text) =>
        text.Replace("\\", "\\\\", StringComparison.Ordinal).Replace("\"", "\\\"", StringComparison.Ordinal);

    // A properties file has its own escapes, and Java reads it as Latin-1.
    public static string Escape(string text) =>
        string.Concat(
            text.Select(c =>
                c == '\\' ? "\\\\"
                : char.IsAscii(c) ? $"{c}"
                : $"\\u{(int)c:X4}"
            )
        );
}
