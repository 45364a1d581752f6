using Barnabas.Base;
using Barnabas.Cluster.Controller;
using Barnabas.Cluster.Metadata;
using Barnabas.Messages;

namespace Barnabas.Broker.ControllerClient;

/// <summary>Allocates unique producer IDs from blocks that the controller assigns to this broker. Any thread may use it.</summary>
public sealed class ProducerIdAllocator(ControllerChannel controller, int nodeId, Func<long> brokerEpoch, MetadataPublisher metadata)
{
    /// <summary>The maximum number of callers that wait for a block.</summary>
    private const int MaxWaiting = 10_000;

    private readonly Queue<Action<ErrorCode, long>> _waiting = [];
    private long _next;
    private long _end;

    /// <summary>Allocates an ID. <paramref name="done"/> runs immediately, or on the metadata loop once the next block arrives.</summary>
    public void Allocate(Action<ErrorCode, long> done)
    {
        long id;
        var needsBlock = false;
        lock (_waiting)
        {
            id = _next < _end && !ProducerIdBlocks.IsInEarlierRange(_next, metadata.Image) ? _next++ : -1;
            if (id < 0 && _waiting.Count < MaxWaiting)
            {
                needsBlock = _waiting.Count == 0;
                _waiting.Enqueue(done);
                done = null!;
            }
        }

        if (done is not null)
        {
            done(id < 0 ? ErrorCode.CoordinatorLoadInProgress : ErrorCode.None, id);
        }
        else if (needsBlock)
        {
            RequestBlock();
        }
    }

    private void RequestBlock()
    {
        var request = new AllocateProducerIdsRequest { BrokerId = nodeId, BrokerEpoch = brokerEpoch() };
        controller.Send<AllocateProducerIdsResponse>(request, AllocateProducerIdsRequest.HighestVersion, long.MaxValue, (error, response) =>
            OnBlock(response?.ErrorCode ?? error, response)
        );
    }

    private void OnBlock(ErrorCode error, AllocateProducerIdsResponse? block)
    {
        var served = new List<(Action<ErrorCode, long> Done, long Id)>();
        bool needsBlock;
        lock (_waiting)
        {
            if (error == ErrorCode.None)
            {
                _next = block!.ProducerIdStart;
                _end = _next + block.ProducerIdLen;
            }

            while (_waiting.Count > 0 && (error != ErrorCode.None || _next < _end))
            {
                served.Add((_waiting.Dequeue(), error == ErrorCode.None ? _next++ : -1));
            }

            needsBlock = _waiting.Count > 0;
        }

        foreach (var (done, id) in served)
        {
            // Clients retry after this error, and the next attempt may find a controller.
            done(error == ErrorCode.None ? ErrorCode.None : ErrorCode.CoordinatorLoadInProgress, id);
        }

        if (needsBlock)
        {
            RequestBlock();
        }
    }
}
