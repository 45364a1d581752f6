using System.Buffers.Binary;
using System.Net.Security;
using System.Net.Sockets;
using System.Security.Authentication;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Broker.Config;
using Barnabas.Client.Connections;
using Barnabas.Messages;
using Barnabas.Protocol.Sasl;

namespace Barnabas.App.Commands;

/// <summary>A connection to a running broker, for commands that ask it something. One question at a time, by whoever has made it.</summary>
internal sealed class BrokerConnection : IDisposable
{
    private const int AnswerBytesMax = 64 << 20;
    private const short HandshakeVersion = 1, AuthenticateVersion = 2;

    private readonly Socket _socket = new(SocketType.Stream, ProtocolType.Tcp);
    private Stream? _stream;
    private int _asked;

    /// <summary>Connects, and logs in where that is wanted; whoever cancels has a socket that was closed.</summary>
    /// <exception cref="SocketException">Nobody answers there.</exception>
    /// <exception cref="AuthenticationException">The broker does not take the client, or is not who it should be.</exception>
    public static async Task<BrokerConnection> ConnectAsync(HostAndPort broker, BrokerAccess access, CancellationToken patience)
    {
        var connection = new BrokerConnection();
        try
        {
            await connection._socket.ConnectAsync(broker.Host, broker.Port, patience).ConfigureAwait(false);
            connection._stream = new NetworkStream(connection._socket);
            if (access.Tls is { } tls)
            {
                var secure = new SslStream(connection._stream);
                connection._stream = secure;
                var options = tls(broker.Host);
                var judge = new CertificateJudge(options);
                try
                {
                    await secure.AuthenticateAsClientAsync(options, patience).ConfigureAwait(false);
                }
                catch (AuthenticationException fault)
                {
                    throw judge.Explain(fault);
                }
                catch (OperationCanceledException fault)
                {
                    throw new AuthenticationException(
                        "the broker accepted the connection, but the TLS handshake did not finish in time; check its load", fault);
                }
            }

            if (access.Login is { } mechanism)
            {
                await connection.LogInAsync(mechanism, patience).ConfigureAwait(false);
            }

            return connection;
        }
        catch
        {
            connection.Dispose();
            throw;
        }
    }

    /// <summary>Asks, and waits for the answer.</summary>
    /// <exception cref="SocketException">The connection is gone.</exception>
    /// <exception cref="EndOfStreamException">It was closed in place of an answer.</exception>
    /// <exception cref="MalformedException">The answer is none of a broker.</exception>
    public async Task<TResponse> AskAsync<TResponse>(IMessage question, short version, CancellationToken patience)
        where TResponse : IMessage<TResponse>
    {
        using var request = new ByteWriter();
        request.WriteInt32(0);
        FrameCodec.WriteRequest(request, question, version, ++_asked, "barnabas");
        BinaryPrimitives.WriteInt32BigEndian(request.At(0, sizeof(int)), request.Length - sizeof(int));
        try
        {
            await _stream!.WriteAsync(request.WrittenMemory, patience).ConfigureAwait(false);
            var length = BinaryPrimitives.ReadInt32BigEndian(await ReceiveAsync(sizeof(int), patience).ConfigureAwait(false));
            return length is > 0 and <= AnswerBytesMax
                ? FrameCodec.DecodeResponse<TResponse>(await ReceiveAsync(length, patience).ConfigureAwait(false), version, out _)
                : throw new MalformedException($"an answer of {length} bytes");
        }
        catch (IOException fault) when (fault.InnerException is SocketException gone)
        {
            throw gone;
        }
    }

    /// <inheritdoc/>
    public void Dispose()
    {
        _stream?.Dispose();
        _socket.Dispose();
    }

    private async Task LogInAsync(ISaslMechanism mechanism, CancellationToken patience)
    {
        var offered = await AskAsync<SaslHandshakeResponse>(
            new SaslHandshakeRequest { Mechanism = mechanism.Name }, HandshakeVersion, patience).ConfigureAwait(false);
        if (offered.ErrorCode != ErrorCode.None)
        {
            throw new AuthenticationException($"the broker does not take {mechanism.Name}, but {string.Join(", ", offered.Mechanisms)}");
        }

        var conversation = mechanism.Begin();
        byte[] challenge = [];
        while (conversation.Next(challenge) is { } words)
        {
            var answer = await AskAsync<SaslAuthenticateResponse>(
                new SaslAuthenticateRequest { AuthBytes = words }, AuthenticateVersion, patience).ConfigureAwait(false);
            challenge = answer.ErrorCode == ErrorCode.None ? answer.AuthBytes
                : throw new AuthenticationException(answer.ErrorMessage ?? answer.ErrorCode.ProtocolName());
        }
    }

    private async Task<byte[]> ReceiveAsync(int length, CancellationToken patience)
    {
        var bytes = new byte[length];
        await _stream!.ReadExactlyAsync(bytes, patience).ConfigureAwait(false);
        return bytes;
    }
}
