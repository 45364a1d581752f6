using System.Security.Cryptography;
using System.Text;

namespace Barnabas.Connect.Capture.MySql.Wire;

/// <summary>
/// Authenticates one connection with <c>mysql_native_password</c> or <c>caching_sha2_password</c>. Owned by the connecting thread.
/// </summary>
/// <param name="channel">The connection, after the TLS handshake if there is one.</param>
/// <param name="options">The user and the password.</param>
/// <param name="isEncrypted">Whether the connection uses TLS.</param>
/// <param name="mayFetchKey">Whether the password may be encrypted with a public key that the server sends without TLS.</param>
internal sealed class PasswordExchange(PacketChannel channel, MySqlSessionOptions options, bool isEncrypted, bool mayFetchKey)
{
    private const string Native = "mysql_native_password",
        CachingSha2 = "caching_sha2_password";
    private const byte Ok = 0,
        MoreData = 1,
        Switch = 0xFE,
        RequestPublicKey = 2,
        FastPathSucceeded = 3,
        FullAuthenticationNeeded = 4;

    private readonly byte[] _password = Encoding.UTF8.GetBytes(options.Password);

    /// <summary>Sends the handshake response, which starts with <paramref name="header"/>, and completes the authentication.</summary>
    public void Run(Greeting greeting, ReadOnlySpan<byte> header)
    {
        // The greeting names the server's default plug-in. The server requests a switch if the account has another one.
        var plugin = greeting.Plugin == CachingSha2 ? CachingSha2 : Native;
        var nonce = greeting.Nonce;
        var proof = CreateProof(plugin, nonce);
        channel.Write([
            .. header,
            .. Encoding.UTF8.GetBytes(options.User),
            0,
            (byte)proof.Length,
            .. proof,
            .. Encoding.UTF8.GetBytes(plugin),
            0,
        ]);
        var response = Read();
        if (response is [Switch, ..])
        {
            var fields = new FieldReader(response[1..]);
            plugin = fields.IsEmpty ? "mysql_old_password" : Encoding.UTF8.GetString(fields.ReadTerminated());
            if (plugin is not (Native or CachingSha2))
            {
                throw new MySqlSetupException(
                    $"user {options.User} authenticates with the unsupported plug-in {plugin}; use an account with {CachingSha2} "
                        + $"or {Native}"
                );
            }

            nonce = fields.ReadBytes(Greeting.NonceBytes).ToArray();
            channel.Write(CreateProof(plugin, nonce));
            response = Read();
        }

        if (plugin == CachingSha2 && response is [MoreData, FastPathSucceeded or FullAuthenticationNeeded])
        {
            if (response[1] == FullAuthenticationNeeded)
            {
                channel.Write(isEncrypted ? [.. _password, 0] : EncryptPassword(nonce));
            }

            response = Read();
        }

        if (response is not [Ok, ..])
        {
            throw new InvalidDataException($"the response to {plugin} is neither a success nor an error");
        }
    }

    private static byte[] Xor(byte[] bytes, byte[] mask)
    {
        for (var i = 0; i < bytes.Length; i++)
        {
            bytes[i] ^= mask[i % mask.Length];
        }

        return bytes;
    }

    private byte[] CreateProof(string plugin, byte[] nonce) =>
        _password.Length == 0 ? []
        : plugin == Native ? Xor(SHA1.HashData(_password), SHA1.HashData([.. nonce, .. SHA1.HashData(SHA1.HashData(_password))]))
        : Xor(SHA256.HashData(_password), SHA256.HashData([.. SHA256.HashData(SHA256.HashData(_password)), .. nonce]));

    private byte[] EncryptPassword(byte[] nonce)
    {
        if (!mayFetchKey)
        {
            throw new MySqlSetupException(
                $"{options.Address} requires the password of user {options.User} itself, and the connection has no TLS; set "
                    + "source.tls=verify-full, or set source.allow.public.key.retrieval=true if no other host can impersonate the server"
            );
        }

        channel.Write([RequestPublicKey]);
        if (Read() is not [MoreData, .. var pem])
        {
            throw new InvalidDataException("the server did not send its public key");
        }

        try
        {
            using var rsa = RSA.Create();
            rsa.ImportFromPem(Encoding.ASCII.GetString(pem));
            return rsa.Encrypt(Xor([.. _password, 0], nonce), RSAEncryptionPadding.OaepSHA1);
        }
        catch (Exception error) when (error is ArgumentException or CryptographicException)
        {
            throw new MySqlSetupException(
                $"the public key of {options.Address} is invalid, or too short for the password; set source.tls=verify-full",
                error
            );
        }
    }

    private ReadOnlySpan<byte> Read() =>
        channel.Read().Span is var packet && packet is [0xFF, ..] ? throw MySqlServerException.Parse(packet) : packet;
}
