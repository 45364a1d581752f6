using Barnabas.Base.Bytes;
using Barnabas.Client.Connections;
using Barnabas.Messages;

namespace Barnabas.Client.Producing;

/// <summary>
/// One Produce request, with at most one batch per partition. Owned by the client's loop until it is sent. It retains the blocks of its
/// batches until they are written, even if a batch fails in the meantime.
/// </summary>
internal sealed class ProduceCall(BatchSender sender, LeaderQueue leader, short maxVersion)
    : ConnectionCall(ApiKey.Produce, MinProduceVersion, maxVersion)
{
    private const short MinProduceVersion = 9;
    private const int SmallBytes = 8 * 1024;

    private readonly List<(PartitionQueue Queue, OutgoingBatch Batch)> _batches = [];
    private bool _isWritten;
    private int _bytes;

    public IReadOnlyList<(PartitionQueue Queue, OutgoingBatch Batch)> Batches => _batches;

    public LeaderQueue Leader => leader;

    /// <summary>The response, or null with <c>acks=0</c> or after a failure.</summary>
    public ProduceResponse? Response { get; private set; }

    public override bool ExpectsResponse => sender.Settings.Acks != 0;

    public override bool IsSmall => _bytes <= SmallBytes;

    public override int TrailingThrottleTimeMs => Response?.ThrottleTimeMs ?? 0;

    public void Add(PartitionQueue queue, OutgoingBatch batch)
    {
        _bytes += batch.Length;
        batch.Block.Retain();
        _batches.Add((queue, batch));
    }

    /// <summary>Groups the batches by topic, as the request format requires.</summary>
    public void Sort() => _batches.Sort((left, right) => string.CompareOrdinal(left.Queue.Topic, right.Queue.Topic));

    public override void Write(ByteWriter output)
    {
        var settings = sender.Settings;
        WriteCompactString(output, settings.TransactionalId);
        output.WriteInt16(settings.Acks);

        // The broker must time out before the client does, or the client would close a healthy connection.
        output.WriteInt32(sender.Core.Settings.RequestTimeoutMs / 10 * 9);
        output.WriteUVarInt((uint)CountTopics() + 1);
        for (var i = 0; i < _batches.Count; )
        {
            var topic = _batches[i].Queue.Topic;
            var end = i;
            while (end < _batches.Count && _batches[end].Queue.Topic == topic)
            {
                end++;
            }

            WriteCompactString(output, topic);
            output.WriteUVarInt((uint)(end - i) + 1);
            for (; i < end; i++)
            {
                output.WriteInt32(_batches[i].Queue.Index);
                _batches[i].Batch.Write(output, settings.Compression, settings.CompressionLevel, settings.TransactionalId is not null);
                output.WriteUVarInt(0);
            }

            output.WriteUVarInt(0);
        }

        output.WriteUVarInt(0);
        ReleaseBlocks();
    }

    public override void Read(in ResponseFrame response) => Response = MessageCodec.Decode<ProduceResponse>(response.Body, Version);

    public override void OnAttemptCompleted()
    {
        ReleaseBlocks();
        sender.OnRequestCompleted(this);
    }

    private static void WriteCompactString(ByteWriter output, string? text)
    {
        if (text is null)
        {
            output.WriteUVarInt(0);
            return;
        }

        output.WriteUVarInt((uint)System.Text.Encoding.UTF8.GetByteCount(text) + 1);
        output.WriteUtf8(text);
    }

    private int CountTopics()
    {
        var topics = 0;
        for (var i = 0; i < _batches.Count; i++)
        {
            topics += i == 0 || _batches[i].Queue.Topic != _batches[i - 1].Queue.Topic ? 1 : 0;
        }

        return topics;
    }

    /// <summary>Releases the blocks once: after the write, or on the loop if the request was never written.</summary>
    private void ReleaseBlocks()
    {
        if (!_isWritten)
        {
            _isWritten = true;
            foreach (var (_, batch) in _batches)
            {
                batch.Block.Release();
            }
        }
    }
}
