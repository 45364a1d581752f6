using System.Buffers.Binary;
using System.Runtime.InteropServices;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Client.Connections;
using Barnabas.Messages;
using Barnabas.Simulation.Seams;

namespace Barnabas.Simulation.Handlers;

/// <summary>
/// Replaces the socket, the handshake and the two threads of a production client's connection. Owned by the simulator's thread.
/// </summary>
internal sealed class SimClientLink : MemoryStream, ISimPeer
{
    private const short ApiVersionsVersion = 3;

    private readonly Connection _connection;
    private readonly Func<bool> _isIsolated;
    private readonly SimSocket _socket;
    private readonly List<byte> _received = [];

    public SimClientLink(Connection connection, SimTransport wire, Func<bool> isIsolated)
    {
        (_connection, _isIsolated) = (connection, isIsolated);
        _socket = wire.Connect(this)!;
        using var output = new ByteWriter();
        var request = new ApiVersionsRequest { ClientSoftwareName = "simulation", ClientSoftwareVersion = "1" };
        output.WriteInt32(0);
        FrameCodec.WriteRequest(output, request, ApiVersionsVersion, 0, "simulation");
        BinaryPrimitives.WriteInt32BigEndian(output.At(0, sizeof(int)), output.Length - sizeof(int));
        Write(output.Written);
    }

    public bool IsClosed { get; private set; }

    public override void Write(ReadOnlySpan<byte> buffer)
    {
        if (!_isIsolated())
        {
            _socket.SendToServer(buffer);
        }
    }

    public override void Flush()
    {
        if (_connection.Failure is not null && !IsClosed)
        {
            IsClosed = true;
            _socket.CloseByClient();
        }
        else if (_connection.ApiVersions is not null)
        {
            _connection.Flush();
        }
    }

    public void OnBytes(ReadOnlySpan<byte> bytes)
    {
        _received.AddRange(bytes);
        while (
            _connection.Failure is null
            && CollectionsMarshal.AsSpan(_received) is { Length: >= sizeof(int) } buffered
            && BinaryPrimitives.ReadInt32BigEndian(buffered) + sizeof(int) is var end
            && end <= buffered.Length
        )
        {
            var frame = buffered[sizeof(int)..end];
            if (_connection.ApiVersions is null)
            {
                _connection.Attach(this, new(FrameCodec.DecodeResponse<ApiVersionsResponse>(frame, ApiVersionsVersion, out _)));
            }
            else
            {
                _connection.Receive(frame, null);
            }

            _received.RemoveRange(0, end);
        }
    }

    public void OnClosed() => _connection.Close(new CallFailure(ErrorCode.NetworkException, "the broker closed the connection"));
}
