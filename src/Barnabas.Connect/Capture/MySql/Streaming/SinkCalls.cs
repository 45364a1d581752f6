namespace Barnabas.Connect.Capture.MySql.Streaming;

/// <summary>Lets the stream's dedicated thread call the asynchronous sink. Stateless.</summary>
internal static class SinkCalls
{
    /// <summary>Blocks until the call has completed. A call that completes synchronously allocates nothing.</summary>
    public static void Wait(this ValueTask call)
    {
        if (call.IsCompleted)
        {
            call.GetAwaiter().GetResult();
        }
        else
        {
            call.AsTask().GetAwaiter().GetResult();
        }
    }
}
