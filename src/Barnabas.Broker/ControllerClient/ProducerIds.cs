using Barnabas.Base;
using Barnabas.Messages;

namespace Barnabas.Broker.ControllerClient;

/// <summary>Allocates unique producer IDs from blocks that the controller assigns to this broker. Any thread may use it.</summary>
public sealed class ProducerIds(ControllerChannel controller, int nodeId, Func<long> brokerEpoch)
{
    /// <summary>The maximum number of callers that wait for a block.</summary>
    private const int WaitingMax = 10_000;

    private readonly Queue<Action<ErrorCode, long>> _waiting = [];
    private long _next;
    private long _end;

    /// <summary>Allocates an ID. <paramref name="done"/> runs immediately, or on the metadata loop once the next block arrives.</summary>
    public void Take(Action<ErrorCode, long> done)
    {
        long id;
        var asks = false;
        lock (_waiting)
        {
            id = _next < _end ? _next++ : -1;
            if (id < 0 && _waiting.Count < WaitingMax)
            {
                asks = _waiting.Count == 0;
                _waiting.Enqueue(done);
                done = null!;
            }
        }

        if (done is not null)
        {
            done(id < 0 ? ErrorCode.CoordinatorLoadInProgress : ErrorCode.None, id);
        }
        else if (asks)
        {
            Ask();
        }
    }

    private void Ask()
    {
        var request = new AllocateProducerIdsRequest { BrokerId = nodeId, BrokerEpoch = brokerEpoch() };
        controller.Ask<AllocateProducerIdsResponse>(
            request, AllocateProducerIdsRequest.HighestVersion, long.MaxValue, (error, response) =>
                Answer(response?.ErrorCode ?? error, response));
    }

    private void Answer(ErrorCode error, AllocateProducerIdsResponse? block)
    {
        var served = new List<(Action<ErrorCode, long> Done, long Id)>();
        bool asks;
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

            asks = _waiting.Count > 0;
        }

        foreach (var (done, id) in served)
        {
            // Clients retry after this error, and the next attempt may find a controller.
            done(error == ErrorCode.None ? ErrorCode.None : ErrorCode.CoordinatorLoadInProgress, id);
        }

        if (asks)
        {
            Ask();
        }
    }
}
