using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.Network;
using Barnabas.Messages;

namespace Barnabas.Broker.Faults;

/// <summary>Stands before a handler and lets the scripted faults happen to its requests. Stateless but for the script.</summary>
internal sealed class FaultyHandler(IRequestHandler inner, RequestFaults faults) : IRequestHandler
{
    /// <inheritdoc/>
    public ApiKey Key => inner.Key;

    /// <inheritdoc/>
    public void Handle(Request request)
    {
        if (faults.Take(Key) is not { } fault)
        {
            inner.Handle(request);
            return;
        }

        if (fault.Delay <= TimeSpan.Zero)
        {
            Meet(request, fault);
            return;
        }

        // The request is not complete, so that its body stays and its connection waits.
        var delay = new Delay(this, request, fault);
        request.TryPark(delay);
        request.Loop.Timers.Set(delay, request.Loop.NowUs + (long)fault.Delay.TotalMicroseconds);
    }

    private void Delayed(Request request, RequestFault fault)
    {
        if (!request.Unpark())
        {
            request.CompleteWithoutReply();
            return;
        }

        try
        {
            Meet(request, fault);
        }
        catch (MalformedException malformed)
        {
            request.CompleteAndClose(malformed.Message);
        }
    }

    private void Meet(Request request, RequestFault fault)
    {
        if (fault.DropsConnection)
        {
            request.CompleteAndClose("a scripted fault");
            return;
        }

        if (fault.Error is { } error)
        {
            request.Complete(ErrorAnswers.Make(request.ApiKey, request.ApiVersion, request.Body, error));
            return;
        }

        if (fault.LosesResponse || fault.TruncatesResponseAfterBytes is not null)
        {
            request.CutReplyAfterBytes = fault.LosesResponse ? 0 : fault.TruncatesResponseAfterBytes!.Value;
        }

        inner.Handle(request);
    }

    /// <summary>A request that waits for its fault, at most until the broker stops; owned by the connection's loop.</summary>
    private sealed class Delay(FaultyHandler handler, Request request, RequestFault fault) : TimerEntry, ICancelListener
    {
        public override void Fire() => handler.Delayed(request, fault);

        public void Hurried(Request parked) => Cancelled(parked);

        public void Cancelled(Request parked)
        {
            request.Loop.Timers.Cancel(this);
            Fire();
        }
    }
}
