using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Messages;

namespace Barnabas.Client.Producing;

/// <summary>The producer ID and epoch, which are requested on first use. Owned by the client's loop.</summary>
internal sealed class ProducerIdentity(ClientCore core, ProducerSettings settings, Action changed)
{
    private readonly List<Action<CallFailure?>> _waiting = [];
    private (long Id, short Epoch) _last = (-1, -1);
    private bool _isInFlight;

    /// <summary>The producer ID, or -1 while there is none.</summary>
    public long ProducerId { get; private set; } = -1;

    public short Epoch { get; private set; } = -1;

    /// <summary>The non-retriable failure of the last request, or null.</summary>
    public CallFailure? Failure { get; private set; }

    /// <summary>Whether the producer has an ID. If not, reading this property requests one.</summary>
    public bool IsKnown
    {
        get
        {
            if (ProducerId < 0 && !_isInFlight && Failure is null)
            {
                SendRequest();
            }

            return ProducerId >= 0;
        }
    }

    /// <summary>Calls back when an ID is available or its request has failed.</summary>
    public void WhenKnown(Action<CallFailure?> callback)
    {
        Failure = null;
        if (IsKnown)
        {
            callback(null);
        }
        else
        {
            _waiting.Add(callback);
        }
    }

    /// <summary>Stores an ID and epoch from the coordinator.</summary>
    public void Set(long producerId, short epoch) => _last = (ProducerId, Epoch) = (producerId, epoch);

    /// <summary>
    /// Discards the producer ID, so that InitProducerId is sent again. This is needed when the epochs are exhausted or after an abort.
    /// </summary>
    public void Reset() => ProducerId = -1;

    /// <summary>Clears a failure that has been reported, so that the next record triggers a new request.</summary>
    public void ClearFailure() => Failure = null;

    private void SendRequest()
    {
        _isInFlight = true;
        var isTransactional = settings.TransactionalId is not null;

        // Sending the last ID and epoch ensures that a fenced producer stays fenced.
        var request = new InitProducerIdRequest
        {
            TransactionalId = settings.TransactionalId,
            TransactionTimeoutMs = isTransactional ? settings.TransactionTimeoutMs : int.MaxValue,
            ProducerId = isTransactional ? _last.Id : -1,
            ProducerEpoch = isTransactional ? _last.Epoch : (short)-1,
        };
        new RetryingRequest<InitProducerIdResponse>
        {
            Target = isTransactional
                ? new RequestTarget.Coordinator(CoordinatorKind.Transaction, settings.TransactionalId!)
                : RequestTarget.Any,
            CreateRequest = _ => request,
            GetError = response => response.ErrorCode,
            OnCompleted = OnResponse,
        }.Start(core, settings.MaxBlockMs);
    }

    private void OnResponse(InitProducerIdResponse? response, CallFailure? failure)
    {
        _isInFlight = false;
        if (failure is null)
        {
            Set(response!.ProducerId, response.ProducerEpoch);
        }
        else if (!failure.Error.IsRetriable() && failure.Error != ErrorCode.RequestTimedOut)
        {
            Failure = failure;
        }

        Action<CallFailure?>[] waiting = [.. _waiting];
        _waiting.Clear();
        Array.ForEach(waiting, callback => callback(failure));
        changed();
    }
}
