using System.Buffers.Binary;
using System.Net;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Cryptography.X509Certificates;
using Barnabas.Base.Bytes;
using Barnabas.Messages;

namespace Barnabas.Tests.Broker.Security.Tls;

/// <summary>A blocking client that sends Kafka frames over .NET's TLS implementation. Owned by its test.</summary>
internal sealed class TlsClient : IDisposable
{
    private readonly SslStream _stream;

    public TlsClient(
        IPEndPoint endPoint,
        X509Certificate2? certificate = null,
        Func<Stream, Stream>? through = null,
        Action<SslClientAuthenticationOptions>? configure = null
    )
    {
        Socket = new Socket(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp) { NoDelay = true, ReceiveTimeout = 30_000 };
        Socket.Connect(endPoint);
        Stream network = new NetworkStream(Socket, ownsSocket: true);
        _stream = new SslStream(through is null ? network : through(network));
        var options = new SslClientAuthenticationOptions
        {
            TargetHost = "localhost",
            RemoteCertificateValidationCallback = (_, serverCertificate, chain, _) =>
            {
                ChainSubjects = [.. chain!.ChainPolicy.ExtraStore.Select(issuer => issuer.Subject)];
                (Server, Thumbprint) = (serverCertificate!.Subject, serverCertificate.GetCertHashString());
                return true;
            },
            ClientCertificateContext = certificate is null ? null : SslStreamCertificateContext.Create(certificate, null, offline: true),
        };
        configure?.Invoke(options);
        _stream.AuthenticateAsClient(options);
    }

    public Socket Socket { get; }

    /// <summary>The subject of the server's certificate.</summary>
    public string Server { get; private set; } = "";

    /// <summary>The thumbprint of the server's certificate.</summary>
    public string Thumbprint { get; private set; } = "";

    /// <summary>The subjects of the chain that the server sent.</summary>
    public string[] ChainSubjects { get; private set; } = [];

    /// <summary>The negotiated cipher suite.</summary>
    public string Cipher => _stream.NegotiatedCipherSuite.ToString();

    /// <summary>Returns a ClientHello record.</summary>
    public static byte[] CreateClientHello()
    {
        using var output = new MemoryStream();
        using var stream = new SslStream(output, leaveInnerStreamOpen: true);
        Assert.ThrowsAny<IOException>(() => stream.AuthenticateAsClient("localhost"));
        var bytes = output.ToArray();
        return bytes[..(5 + BinaryPrimitives.ReadUInt16BigEndian(bytes.AsSpan(3)))];
    }

    public void Send(ReadOnlySpan<byte> bytes) => _stream.Write(bytes);

    /// <summary>Returns the next response without its length prefix, or null if the server closed the connection.</summary>
    public byte[]? Receive()
    {
        var length = new byte[4];
        if (_stream.ReadAtLeast(length, length.Length, throwOnEndOfStream: false) < length.Length)
        {
            return null;
        }

        var reply = new byte[BinaryPrimitives.ReadInt32BigEndian(length)];
        _stream.ReadExactly(reply);
        return reply;
    }

    /// <summary>Sends a Kafka request and waits for its response. <paramref name="pause"/> runs before the last byte.</summary>
    public TResponse Call<TResponse>(IMessage request, short version, Action? pause = null)
        where TResponse : IMessage<TResponse>
    {
        using var writer = new ByteWriter();
        writer.WriteInt32(0);
        FrameCodec.WriteRequest(writer, request, version, 1, "tests");
        BinaryPrimitives.WriteInt32BigEndian(writer.At(0, 4), writer.Length - 4);
        Send(pause is null ? writer.Written : writer.Written[..^1]);
        if (pause is not null)
        {
            pause();
            Send(writer.Written[^1..]);
        }

        return FrameCodec.DecodeResponse<TResponse>(Receive(), version, out _);
    }

    public void Dispose() => _stream.Dispose();
}
