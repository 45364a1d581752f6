namespace Barnabas.Client.Consuming;

/// <summary>How the current read loop marks records as processed.</summary>
internal enum ReadMode
{
    /// <summary>No loop is running.</summary>
    None,

    /// <summary>Records of one partition at a time, which count as processed when the next ones are requested.</summary>
    Records,

    /// <summary>Batches that span fetches and partitions, which count as processed when the next batch is requested.</summary>
    Batches,

    /// <summary>Concurrent handlers. A record is processed when its handler returns.</summary>
    Handlers,
}
