using System.Buffers.Binary;
using System.Net;
using System.Net.Sockets;
using System.Text;
using Barnabas.Base;
using Barnabas.Base.Bytes;
using Barnabas.Messages;
using Barnabas.Protocol.Records;

namespace Barnabas.Compare.Load;

/// <summary>
/// A blocking connection to a local broker. <see cref="Call{T}"/> sends one request at a time. <see cref="Send"/>, <see cref="Flush"/> and
/// <see cref="Receive{T}"/> pipeline requests. Not thread-safe.
/// </summary>
internal sealed class LoadClient : IDisposable
{
    /// <summary>The resource types of <see cref="SetConfig"/>.</summary>
    public const sbyte TopicResource = 2,
        BrokerResource = 4,
        GroupResource = 32;

    private const short ProduceVersion = 9;
    private const int TimeoutMs = 120_000;
    private readonly Socket _socket = new(AddressFamily.InterNetwork, SocketType.Stream, ProtocolType.Tcp)
    {
        NoDelay = true,
        ReceiveTimeout = TimeoutMs,
        SendTimeout = TimeoutMs,
    };

    private readonly ByteWriter _out = new(64 * 1024);
    private byte[] _in = new byte[64 * 1024];
    private int _inStart,
        _inEnd,
        _sent;

    public LoadClient(int port, string host = "127.0.0.1")
    {
        try
        {
            _socket.Connect(IPAddress.Parse(host), port);
        }
        catch (SocketException)
        {
            Dispose();
            throw;
        }
    }

    public string ClientId { get; init; } = "bench";

    /// <summary>The size of the latest request of <see cref="Send"/>, without its size prefix.</summary>
    public int LastRequestBytes { get; private set; }

    /// <summary>Whether a response has started to arrive.</summary>
    public bool HasResponse => _inEnd > _inStart || _socket.Available > 0;

    /// <summary>Sends a request and waits for its response.</summary>
    public T Call<T>(IMessage request, short version)
        where T : IMessage<T>
    {
        Send(request, version);
        Flush();
        return Receive<T>(version);
    }

    /// <summary>Buffers a request until the next <see cref="Flush"/>.</summary>
    public void Send(IMessage request, short version)
    {
        var start = _out.Length;
        _out.WriteInt32(0);
        FrameCodec.WriteRequest(_out, request, version, _sent++, ClientId);
        LastRequestBytes = _out.Length - start - 4;
        BinaryPrimitives.WriteInt32BigEndian(_out.At(start, 4), LastRequestBytes);
    }

    /// <summary>Sends the buffered requests.</summary>
    public void Flush()
    {
        SendFrame(_out.Written);
        _out.Reset();
    }

    /// <summary>Immediately sends encoded requests, including their size prefixes.</summary>
    public void SendFrame(ReadOnlySpan<byte> bytes)
    {
        while (!bytes.IsEmpty)
        {
            bytes = bytes[_socket.Send(bytes)..];
        }
    }

    /// <summary>Reads the response to the oldest pending request.</summary>
    public T Receive<T>(short version)
        where T : IMessage<T> => FrameCodec.DecodeResponse<T>(ReceiveFrame(), version, out _);

    /// <summary>Returns the next response without its size prefix and without copying it. It is valid until the next call.</summary>
    public ReadOnlySpan<byte> ReceiveFrame()
    {
        Fill(4);
        var length = BinaryPrimitives.ReadInt32BigEndian(_in.AsSpan(_inStart));
        _inStart += 4;
        Fill(length);
        _inStart += length;
        return _in.AsSpan(_inStart - length, length);
    }

    /// <summary>Checks that the broker responds.</summary>
    public void ApiVersions() => Call<ApiVersionsResponse>(new ApiVersionsRequest(), 0);

    /// <summary>Returns a new ID for an idempotent producer.</summary>
    public long GetProducerId()
    {
        for (var attempt = 0; ; attempt++)
        {
            var response = Call<InitProducerIdResponse>(new InitProducerIdRequest { TransactionalId = null }, 4);
            if (response.ErrorCode != ErrorCode.CoordinatorLoadInProgress || attempt == 3000)
            {
                LoadClient.EnsureSuccess(response.ErrorCode);
                return response.ProducerId;
            }

            Thread.Sleep(10);
        }
    }

    /// <summary>Waits until the coordinator of a group (0) or transactional ID (1) is available.</summary>
    public void WaitForCoordinator(sbyte keyType, string key)
    {
        var request = new FindCoordinatorRequest { KeyType = keyType, CoordinatorKeys = [key] };
        while (Call<FindCoordinatorResponse>(request, 4).Coordinators[0].ErrorCode != ErrorCode.None)
        {
            Thread.Sleep(50);
        }
    }

    public void CreateTopic(string name, int partitions, params (string Key, string Value)[] configs)
    {
        var topic = new CreateTopicsRequest.CreatableTopic
        {
            Name = name,
            NumPartitions = partitions,
            ReplicationFactor = 1,
            Configs = [.. configs.Select(c => new CreateTopicsRequest.CreatableTopicConfig { Name = c.Key, Value = c.Value })],
        };
        EnsureSuccess(Call<CreateTopicsResponse>(new CreateTopicsRequest { TimeoutMs = 30_000, Topics = [topic] }, 7).Topics[0].ErrorCode);
    }

    /// <summary>Sets a key, or restores its default if the value is null.</summary>
    public void SetConfig(sbyte resourceType, string name, string key, string? value)
    {
        var resource = new IncrementalAlterConfigsRequest.AlterConfigsResource
        {
            ResourceType = resourceType,
            ResourceName = name,
            Configs =
            [
                new()
                {
                    Name = key,
                    Value = value,
                    ConfigOperation = (sbyte)(value is null ? 1 : 0),
                },
            ],
        };
        var request = new IncrementalAlterConfigsRequest { Resources = [resource] };
        EnsureSuccess(Call<IncrementalAlterConfigsResponse>(request, 1).Responses[0].ErrorCode);
    }

    /// <summary>Produces one batch with acks=all, and returns its offset.</summary>
    public long Produce(string topic, int partition, byte[] batch)
    {
        var request = new ProduceRequest
        {
            Acks = -1,
            TimeoutMs = 60_000,
            TopicData = [new() { Name = topic, PartitionData = [new() { Index = partition, Records = batch }] }],
        };
        var response = Call<ProduceResponse>(request, ProduceVersion).Responses[0].PartitionResponses[0];
        EnsureSuccess(response.ErrorCode);
        return response.BaseOffset;
    }

    /// <summary>Creates a batch of 1 kB records whose keys are drawn from the given number of distinct keys.</summary>
    public static byte[] CreateBatch(Random random, int records, int keys)
    {
        using var output = new ByteWriter();
        using var builder = new RecordBatchBuilder(output);
        builder.Begin(new BatchOptions());
        var value = new byte[1000];
        for (var i = 0; i < records; i++)
        {
            random.NextBytes(value);
            builder.Append(DateTimeOffset.UtcNow.ToUnixTimeMilliseconds(), Encoding.ASCII.GetBytes($"key-{random.Next(keys)}"), value);
        }

        builder.End();
        return output.Written.ToArray();
    }

    public void Dispose()
    {
        _socket.Dispose();
        _out.Dispose();
    }

    /// <summary>Throws if the broker returned an error.</summary>
    public static void EnsureSuccess(ErrorCode error)
    {
        if (error != ErrorCode.None)
        {
            throw new InvalidOperationException($"the broker returned {error}");
        }
    }

    // Receives until the buffer has this many unread bytes.
    private void Fill(int count)
    {
        if (_inEnd - _inStart >= count)
        {
            return;
        }

        var kept = _in.AsSpan(_inStart, _inEnd - _inStart);
        var target = count <= _in.Length ? _in : new byte[count * 2];
        kept.CopyTo(target);
        (_in, _inStart, _inEnd) = (target, 0, kept.Length);
        while (_inEnd < count)
        {
            var read = _socket.Receive(_in.AsSpan(_inEnd));
            _inEnd += read > 0 ? read : throw new EndOfStreamException("the broker closed the connection");
        }
    }
}
