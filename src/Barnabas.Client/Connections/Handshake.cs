using System.Buffers.Binary;
using System.Reflection;
using System.Security.Authentication;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Messages;
using Barnabas.Protocol.Sasl;

namespace Barnabas.Client.Connections;

/// <summary>Performs the blocking ApiVersions and SASL exchanges of a new connection. Owned by the connecting thread.</summary>
internal sealed class Handshake(Stream stream, FrameReader frames, ConnectionSettings settings) : IDisposable
{
    /// <summary>
    /// The size limit of a handshake response. Without a low limit, a TLS alert on a plaintext connection would be read as the size of a
    /// large frame.
    /// </summary>
    public const int MaxResponseBytes = 1 << 20;

    private const short ApiVersionsVersion = 3,
        SaslHandshakeVersion = 1,
        SaslAuthenticateVersion = 2;
    private static readonly string ClientVersion = typeof(Handshake)
        .Assembly.GetCustomAttribute<AssemblyInformationalVersionAttribute>()
        ?.InformationalVersion
        ?? "0";

    private readonly ByteWriter _output = new();
    private int _correlationId;

    /// <summary>The lifetime of the SASL session, or 0 if it does not expire.</summary>
    public long SessionLifetimeMs { get; private set; }

    /// <summary>Runs the handshake, and returns the broker's API versions.</summary>
    /// <param name="probeSasl">Whether to probe if the broker requires SASL, which this client has not configured.</param>
    /// <exception cref="AuthenticationException">Authentication failed, or is required.</exception>
    public BrokerApiVersions Run(bool probeSasl)
    {
        var request = new ApiVersionsRequest { ClientSoftwareName = "barnabas", ClientSoftwareVersion = ClientVersion };
        var versions = Send<ApiVersionsResponse>(PrivateApis.Request(request), ApiVersionsVersion);
        if (versions.ErrorCode != ErrorCode.None)
        {
            throw new MalformedException($"ApiVersions failed with {versions.ErrorCode.ProtocolName()}");
        }

        if (settings.Sasl is { } mechanism)
        {
            Authenticate(mechanism);
        }
        else if (probeSasl)
        {
            ThrowIfSaslRequired();
        }

        return new BrokerApiVersions(versions);
    }

    /// <inheritdoc/>
    public void Dispose() => _output.Dispose();

    /// <summary>
    /// Sends a SaslHandshake with an invalid mechanism, and throws if the listener responds with a list of mechanisms. Only a SASL listener
    /// does that.
    /// </summary>
    private void ThrowIfSaslRequired()
    {
        var offered = Send<SaslHandshakeResponse>(new SaslHandshakeRequest { Mechanism = "NONE" }, SaslHandshakeVersion);
        if (offered is { ErrorCode: ErrorCode.UnsupportedSaslMechanism, Mechanisms: { } mechanisms })
        {
            throw new AuthenticationException(
                $"the listener requires SASL authentication with {string.Join(" or ", mechanisms)}: set "
                    + $"security.protocol={(settings.Tls is null ? "SASL_PLAINTEXT" : "SASL_SSL")}, "
                    + $"sasl.mechanism and sasl.jaas.config (Security.Sasl in .NET)"
            );
        }
    }

    private void Authenticate(ISaslMechanism mechanism)
    {
        var offered = Send<SaslHandshakeResponse>(new SaslHandshakeRequest { Mechanism = mechanism.Name }, SaslHandshakeVersion);
        if (offered.ErrorCode == ErrorCode.IllegalSaslState)
        {
            throw new AuthenticationException(
                $"the listener does not use SASL: set security.protocol={(settings.Tls is null ? "PLAINTEXT" : "SSL")} "
                    + "(Security.Sasl in .NET)"
            );
        }

        if (offered.ErrorCode != ErrorCode.None)
        {
            throw new AuthenticationException(
                $"the broker does not support SASL {mechanism.Name}; it offers {string.Join(", ", offered.Mechanisms ?? [])}"
            );
        }

        var conversation = mechanism.Begin();
        ReadOnlySpan<byte> challenge = default;
        while (conversation.Next(challenge) is { } authBytes)
        {
            var response = Send<SaslAuthenticateResponse>(new SaslAuthenticateRequest { AuthBytes = authBytes }, SaslAuthenticateVersion);
            if (response.ErrorCode != ErrorCode.None)
            {
                throw new AuthenticationException($"{response.ErrorMessage ?? response.ErrorCode.ProtocolName()} (SASL {mechanism.Name})");
            }

            challenge = response.AuthBytes;
            SessionLifetimeMs = response.SessionLifetimeMs;
        }
    }

    /// <summary>Sends one request and blocks until its response arrives.</summary>
    public TResponse Send<TResponse>(IMessage request, short version)
        where TResponse : IMessage<TResponse>
    {
        _output.Reset();
        _output.WriteInt32(0);
        FrameCodec.WriteRequest(_output, request, version, --_correlationId, settings.ClientId);
        BinaryPrimitives.WriteInt32BigEndian(_output.At(0, sizeof(int)), _output.Length - sizeof(int));
        stream.Write(_output.Written);
        var frame = frames.ReadFrame();

        // A broker that lacks this version of ApiVersions responds with version 0. Only the error code has the same position in both
        // versions, so check it before decoding.
        if (
            request is ApiVersionsRequest
            && frame.Length >= sizeof(int) + sizeof(short)
            && BinaryPrimitives.ReadInt32BigEndian(frame) == _correlationId
            && (ErrorCode)BinaryPrimitives.ReadInt16BigEndian(frame[sizeof(int)..]) == ErrorCode.UnsupportedVersion
        )
        {
            throw new UnsupportedVersionException(
                $"the broker does not support ApiVersions version {version}; this client needs Kafka 2.8 or later"
            );
        }

        var response = FrameCodec.DecodeResponse<TResponse>(frame, version, out var correlationId);
        return correlationId == _correlationId
            ? response
            : throw new MalformedException($"received correlation ID {correlationId}, expected {_correlationId}");
    }
}
