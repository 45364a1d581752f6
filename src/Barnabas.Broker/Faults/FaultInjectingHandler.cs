using Barnabas.Base;
using Barnabas.Base.Loops;
using Barnabas.Broker.Network;
using Barnabas.Messages;

namespace Barnabas.Broker.Faults;

/// <summary>Wraps a handler, and applies injected faults to its requests. Stateless.</summary>
internal sealed class FaultInjectingHandler(IRequestHandler inner, RequestFaults faults) : IRequestHandler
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
            Apply(request, fault);
            return;
        }

        // The request stays incomplete, which keeps its body alive and blocks its connection.
        var delay = new Delay(this, request, fault);
        request.TryPark(delay);
        request.Loop.Timers.Set(delay, request.Loop.NowUs + (long)fault.Delay.TotalMicroseconds);
    }

    private void OnDelayElapsed(Request request, RequestFault fault)
    {
        if (!request.Unpark())
        {
            request.CompleteWithoutReply();
            return;
        }

        try
        {
            Apply(request, fault);
        }
        catch (MalformedException malformed)
        {
            request.CompleteAndReject(malformed.Message);
        }
    }

    private void Apply(Request request, RequestFault fault)
    {
        if (fault.DropsConnection)
        {
            request.CompleteAndClose("injected fault");
            return;
        }

        if (fault.Error is { } error)
        {
            request.Complete(InjectedErrorResponses.Create(request.ApiKey, request.ApiVersion, request.Body, error));
            return;
        }

        if (fault.LosesResponse || fault.TruncatesResponseAfterBytes is not null)
        {
            request.TruncateReplyAfterBytes = fault.LosesResponse ? 0 : fault.TruncatesResponseAfterBytes!.Value;
        }

        inner.Handle(request);
    }

    /// <summary>The timer of a delayed request, which fires early if the broker stops. Owned by the connection's loop.</summary>
    private sealed class Delay(FaultInjectingHandler handler, Request request, RequestFault fault) : TimerEntry, ICancelListener
    {
        public override void Fire() => handler.OnDelayElapsed(request, fault);

        public void OnInterrupted(Request parked) => OnCanceled(parked);

        public void OnCanceled(Request parked)
        {
            request.Loop.Timers.Cancel(this);
            Fire();
        }
    }
}
