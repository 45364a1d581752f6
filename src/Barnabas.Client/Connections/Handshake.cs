using System.Buffers.Binary;
using System.Reflection;
using System.Security.Authentication;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Messages;
using Barnabas.Protocol.Sasl;

namespace Barnabas.Client.Connections;

/// <summary>
/// The first words on a connection: which versions there are, and who the client is. Owned by the thread that connects, and blocks it.
/// </summary>
internal sealed class Handshake(Stream stream, FrameReader frames, ConnectionSettings settings) : IDisposable
{
    /// <summary>Answers are small here; what TLS says to a client that has none would else be taken for the length of a large one.</summary>
    public const int AnswerBytesMax = 1 << 20;

    private const short ApiVersionsVersion = 3, SaslHandshakeVersion = 1, SaslAuthenticateVersion = 2;
    private static readonly string OwnVersion =
        typeof(Handshake).Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()?.InformationalVersion ?? "0";

    private readonly ByteWriter _output = new();
    private int _asked;

    /// <summary>How long the broker takes the client for who it is; 0 for as long as the connection lasts.</summary>
    public long SessionLifetimeMs { get; private set; }

    /// <param name="isLoginMissed">True to find out whether the broker wants a login of a client that has none.</param>
    /// <exception cref="AuthenticationException">The broker does not take the client.</exception>
    public ServedApis Run(bool isLoginMissed)
    {
        var request = new ApiVersionsRequest { ClientSoftwareName = "barnabas", ClientSoftwareVersion = OwnVersion };
        var served = Ask<ApiVersionsResponse>(request, ApiVersionsVersion);
        if (served.ErrorCode != ErrorCode.None)
        {
            throw new MalformedException($"the broker answers ApiVersions with {served.ErrorCode.ProtocolName()}");
        }

        if (settings.Sasl is { } mechanism)
        {
            Authenticate(mechanism);
        }
        else if (isLoginMissed)
        {
            CheckNoLogin();
        }

        return new ServedApis(served);
    }

    /// <inheritdoc/>
    public void Dispose() => _output.Dispose();

    /// <summary>A port without logins says that it knows of none; others list what they take.</summary>
    private void CheckNoLogin()
    {
        var offered = Ask<SaslHandshakeResponse>(new SaslHandshakeRequest { Mechanism = "NONE" }, SaslHandshakeVersion);
        if (offered is { ErrorCode: ErrorCode.UnsupportedSaslMechanism, Mechanisms: { } mechanisms })
        {
            throw new AuthenticationException($"the port wants a login by {string.Join(" or ", mechanisms)}: set "
                + $"security.protocol={(settings.Tls is null ? "SASL_PLAINTEXT" : "SASL_SSL")}, sasl.mechanism and sasl.jaas.config (Security.Sasl in .NET)");
        }
    }

    private void Authenticate(ISaslMechanism mechanism)
    {
        var offered = Ask<SaslHandshakeResponse>(new SaslHandshakeRequest { Mechanism = mechanism.Name }, SaslHandshakeVersion);
        if (offered.ErrorCode == ErrorCode.IllegalSaslState)
        {
            throw new AuthenticationException($"the port takes no login: set security.protocol={(settings.Tls is null ? "PLAINTEXT" : "SSL")} "
                + "(Security.Sasl in .NET)");
        }

        if (offered.ErrorCode != ErrorCode.None)
        {
            throw new AuthenticationException(
                $"the broker does not take SASL {mechanism.Name}; it offers {string.Join(", ", offered.Mechanisms ?? [])}");
        }

        var conversation = mechanism.Begin();
        ReadOnlySpan<byte> challenge = default;
        while (conversation.Next(challenge) is { } words)
        {
            var answer = Ask<SaslAuthenticateResponse>(new SaslAuthenticateRequest { AuthBytes = words }, SaslAuthenticateVersion);
            if (answer.ErrorCode != ErrorCode.None)
            {
                throw new AuthenticationException($"{answer.ErrorMessage ?? answer.ErrorCode.ProtocolName()} (SASL {mechanism.Name})");
            }

            challenge = answer.AuthBytes;
            SessionLifetimeMs = answer.SessionLifetimeMs;
        }
    }

    /// <summary>Sends one request and blocks until its response arrives.</summary>
    public TResponse Ask<TResponse>(IMessage request, short version)
        where TResponse : IMessage<TResponse>
    {
        _output.Reset();
        _output.WriteInt32(0);
        FrameCodec.WriteRequest(_output, request, version, --_asked, settings.ClientId);
        BinaryPrimitives.WriteInt32BigEndian(_output.At(0, sizeof(int)), _output.Length - sizeof(int));
        stream.Write(_output.Written);
        var frame = frames.Next();

        // A broker that lacks this version of ApiVersions responds in version 0, of which only the error code is at the same place.
        if (request is ApiVersionsRequest && frame.Length >= sizeof(int) + sizeof(short)
            && BinaryPrimitives.ReadInt32BigEndian(frame) == _asked
            && (ErrorCode)BinaryPrimitives.ReadInt16BigEndian(frame[sizeof(int)..]) == ErrorCode.UnsupportedVersion)
        {
            throw new UnsupportedVersionException(
                $"the broker does not support ApiVersions version {version}; this client needs Kafka 2.8 or later");
        }

        var answer = FrameCodec.DecodeResponse<TResponse>(frame, version, out var correlationId);
        return correlationId == _asked ? answer : throw new MalformedException($"answer {correlationId} to request {_asked}");
    }
}
