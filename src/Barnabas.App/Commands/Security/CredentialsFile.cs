using System.Security.Cryptography;
using System.Text;
using Barnabas.Client;
using Barnabas.Protocol;

namespace Barnabas.App.Commands.Security;

/// <summary>A format of <see cref="CredentialsFile"/>. Immutable.</summary>
/// <param name="Option">The option that selects it.</param>
/// <param name="Clients">The clients that read it, for the help.</param>
internal sealed record CredentialsFormat(string Option, string Clients);

/// <summary>
/// Writes a client properties file with a generated SCRAM password, so that the user never has to type the password. Stateless.
/// </summary>
internal static class CredentialsFile
{
    /// <summary>The option for the default format.</summary>
    public const string Option = "--save";

    /// <summary>The error for a command line that both generates and supplies a password.</summary>
    public const string PasswordConflictMessage =
        $"{Option} generates a password, so it cannot be combined with {PasswordInput.FileOption}; use one of them";

    /// <summary>
    /// The length of a generated password, which makes it as strong as a key. Its alphabet needs no escaping in a file or a shell.
    /// </summary>
    private const int PasswordChars = 32;
    private const string PasswordLetters = "abcdefghijkmnopqrstuvwxyzABCDEFGHJKLMNPQRSTUVWXYZ23456789";

    /// <summary>The default format, which uses librdkafka's keys. Barnabas also reads the Java client's keys.</summary>
    public static CredentialsFormat Default { get; } = new(Option, "barnabas and librdkafka clients such as kcat");

    /// <summary>All formats.</summary>
    public static IReadOnlyList<CredentialsFormat> Formats { get; } = [Default, new("--save-java", "Java clients")];

    /// <summary>Generates a random password.</summary>
    /// <exception cref="PlatformNotSupportedException">The host has no cryptography library.</exception>
    public static string GeneratePassword()
    {
        CryptoLibrary.Check("a password needs");
        return RandomNumberGenerator.GetString(PasswordLetters, PasswordChars);
    }

    /// <summary>Writes a file that only its owner can read.</summary>
    /// <param name="file">The path, which must not exist.</param>
    /// <param name="user">The user name.</param>
    /// <param name="password">The password.</param>
    /// <param name="template">The client whose address and TLS settings are copied.</param>
    /// <param name="kind">The format.</param>
    /// <exception cref="IOException">The file exists or cannot be written.</exception>
    public static void Write(string file, string user, string password, ClientOptions template, CredentialsFormat kind)
    {
        var isJava = kind != Default;
        var text = new StringBuilder();
        text.Append("bootstrap.servers=").Append(template.BootstrapServers).Append('\n');
        text.Append("security.protocol=")
            .Append(template.Security.UseTls ? "SASL_SSL" : "SASL_PLAINTEXT")
            .Append("\nsasl.mechanism=SCRAM-SHA-512\n");
        text.Append(
            isJava
                ? $"sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=\"{user}\" "
                    + $"password=\"{password}\";\n"
                : $"sasl.username={user}\nsasl.password={password}\n"
        );
        if (template.Security.CaFile is { } caFile)
        {
            // The path is absolute, because a client may run in another directory. A backslash would be an escape character.
            var path = Path.GetFullPath(caFile).Replace('\\', '/');
            text.Append(
                isJava ? $"ssl.truststore.type={GetTrustStoreType(caFile)}\nssl.truststore.location={path}\n" : $"ssl.ca.location={path}\n"
            );
        }

        PrivateFile.Write(file, $"{text}");
    }

    /// <summary>Validates the path and the user name before anything changes.</summary>
    /// <exception cref="ArgumentException">The file exists, or the name needs escaping.</exception>
    public static void Validate(string file, string user)
    {
        // Names that need escaping are rejected, because the formats have different escaping rules.
        if (
            File.Exists(file)
            || user.Length == 0
            || user.Trim() != user
            || user.Any(character => character is < ' ' or > '~' or '"' or '\\')
        )
        {
            throw new ArgumentException(
                File.Exists(file)
                    ? $"{file} already exists; choose another name"
                    : $"'{user}' has characters that clients escape differently; omit {Option}, and write the file yourself"
            );
        }
    }

    private static string GetTrustStoreType(string caFile) =>
        Path.GetExtension(caFile).ToLowerInvariant() switch
        {
            ".jks" => "JKS",
            ".p12" or ".pfx" => "PKCS12",
            _ => "PEM",
        };
}
