using System.Security.Cryptography;
using System.Text;
using Barnabas.App.Commands.Completion;
using Barnabas.Client;
using Barnabas.Protocol;

namespace Barnabas.App.Commands.Security;

/// <summary>Which clients a <see cref="LoginFile"/> is for. Immutable.</summary>
/// <param name="Option">The option that asks for it.</param>
/// <param name="Clients">In words.</param>
internal sealed record LoginKind(string Option, string Clients);

/// <summary>
/// A file with what a client needs to log in as a user, made beside him so that nobody has to type his password. Stateless.
/// </summary>
internal static class LoginFile
{
    /// <summary>The option for most clients.</summary>
    public const string Option = "--save";

    /// <summary>What is wrong with a call that brings a password of its own.</summary>
    public const string HasPassword = $"{Option} makes a password, and {PasswordInput.FileOption} has one: choose one of them";

    /// <summary>As strong as a key, and without a character that some file or shell reads otherwise.</summary>
    private const int PasswordChars = 32;
    private const string PasswordLetters = "abcdefghijkmnopqrstuvwxyzABCDEFGHJKLMNPQRSTUVWXYZ23456789";

    /// <summary>Barnabas takes the keys of librdkafka as well as those of Java.</summary>
    public static LoginKind Default { get; } = new(Option, "barnabas and those on librdkafka, such as kcat");

    /// <summary>All that there are.</summary>
    public static IReadOnlyList<LoginKind> Kinds { get; } = [Default, new("--save-java", "those of Java")];

    /// <summary>A password that nobody can guess.</summary>
    /// <exception cref="PlatformNotSupportedException">There is no cryptography on this machine.</exception>
    public static string NewPassword()
    {
        CryptoLibrary.Check("a password needs");
        return RandomNumberGenerator.GetString(PasswordLetters, PasswordChars);
    }

    /// <summary>Writes a file that only its owner can read.</summary>
    /// <param name="file">It must not be there.</param>
    /// <param name="user">Who logs in.</param>
    /// <param name="password">His.</param>
    /// <param name="like">A client that reaches the cluster: the other one does so in the same way.</param>
    /// <param name="kind">Which keys it has.</param>
    /// <exception cref="IOException">It is there, or cannot be written.</exception>
    public static void Write(string file, string user, string password, ClientOptions like, LoginKind kind)
    {
        var isJava = kind != Default;
        var text = new StringBuilder();
        text.Append("bootstrap.servers=").Append(like.BootstrapServers).Append('\n');
        text.Append("security.protocol=").Append(like.Security.UseTls ? "SASL_SSL" : "SASL_PLAINTEXT").Append("\nsasl.mechanism=SCRAM-SHA-512\n");
        text.Append(isJava
            ? $"sasl.jaas.config=org.apache.kafka.common.security.scram.ScramLoginModule required username=\"{user}\" password=\"{password}\";\n"
            : $"sasl.username={user}\nsasl.password={password}\n");
        if (like.Security.CaFile is { } authority)
        {
            // A client may be started elsewhere. A backslash would be an escape.
            var path = Path.GetFullPath(authority).Replace('\\', '/');
            text.Append(isJava ? $"ssl.truststore.type={TypeOf(authority)}\nssl.truststore.location={path}\n" : $"ssl.ca.location={path}\n");
        }

        PrivateFile.Write(file, $"{text}");
    }

    /// <summary>Refuses what could not be written, before anything else is done.</summary>
    /// <exception cref="ArgumentException">The file is there, or the name cannot be in it.</exception>
    public static void Check(string file, string user)
    {
        // Each kind of file has escapes of its own.
        if (File.Exists(file) || user.Length == 0 || user.Trim() != user || user.Any(letter => letter is < ' ' or > '~' or '"' or '\\'))
        {
            throw new ArgumentException(File.Exists(file) ? $"{file} is there already; choose another name"
                : $"'{user}' has letters that files of clients write in different ways: leave {Option} out, and write the file yourself");
        }
    }

    private static string TypeOf(string authority) => Path.GetExtension(authority).ToLowerInvariant() switch { ".jks" => "JKS", ".p12" or ".pfx" => "PKCS12", _ => "PEM" };
}
