using Barnabas.Base;
using Barnabas.Client.Connections;
using Barnabas.Messages;

namespace Barnabas.Client.Producing;

/// <summary>The id under which brokers know this producer, asked for when it is needed first. Owned by the client's loop.</summary>
internal sealed class ProducerIdentity(ClientCore core, ProducerSettings settings, Action changed)
{
    private readonly List<Action<CallFault?>> _waiting = [];
    private (long Id, short Epoch) _last = (-1, -1);
    private bool _isAsking;

    /// <summary>-1 as long as there is none.</summary>
    public long ProducerId { get; private set; } = -1;

    public short Epoch { get; private set; } = -1;

    /// <summary>Why there is none; null while there may be one.</summary>
    public CallFault? Fault { get; private set; }

    /// <summary>True when there is one; else it is asked for.</summary>
    public bool IsKnown
    {
        get
        {
            if (ProducerId < 0 && !_isAsking && Fault is null)
            {
                Ask();
            }

            return ProducerId >= 0;
        }
    }

    /// <summary>Calls back when there is one, or when there was an answer that says why not.</summary>
    public void WhenKnown(Action<CallFault?> then)
    {
        Fault = null;
        if (IsKnown)
        {
            then(null);
        }
        else
        {
            _waiting.Add(then);
        }
    }

    /// <summary>The coordinator gave out a new epoch, or a new id.</summary>
    public void Set(long producerId, short epoch) => _last = (ProducerId, Epoch) = (producerId, epoch);

    /// <summary>The epochs of this id are used up, or numbers are missing: it is asked for anew.</summary>
    public void Forget() => ProducerId = -1;

    /// <summary>Those who waited were told of the fault; others may ask again.</summary>
    public void Forgive() => Fault = null;

    private void Ask()
    {
        _isAsking = true;
        var isTransactional = settings.TransactionalId is not null;

        // With its last epoch, so that one that was fenced meanwhile stays so.
        var request = new InitProducerIdRequest
        {
            TransactionalId = settings.TransactionalId,
            TransactionTimeoutMs = isTransactional ? settings.TransactionTimeoutMs : int.MaxValue,
            ProducerId = isTransactional ? _last.Id : -1,
            ProducerEpoch = isTransactional ? _last.Epoch : (short)-1,
        };
        new Ask<InitProducerIdResponse>
        {
            Target = isTransactional ? new Target.Coordinator(CoordinatorKind.Transaction, settings.TransactionalId!) : Target.Any,
            Request = _ => request,
            Judge = response => response.ErrorCode,
            Done = Take,
        }.Start(core, settings.MaxBlockMs);
    }

    private void Take(InitProducerIdResponse? response, CallFault? fault)
    {
        _isAsking = false;
        if (fault is null)
        {
            Set(response!.ProducerId, response.ProducerEpoch);
        }
        else if (!fault.Error.IsRetriable() && fault.Error != ErrorCode.RequestTimedOut)
        {
            Fault = fault;
        }

        Action<CallFault?>[] waiting = [.. _waiting];
        _waiting.Clear();
        Array.ForEach(waiting, then => then(fault));
        changed();
    }
}
