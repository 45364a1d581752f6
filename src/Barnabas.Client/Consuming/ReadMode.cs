namespace Barnabas.Client.Consuming;

/// <summary>How the current read loop marks records as processed.</summary>
internal enum ReadMode
{
    /// <summary>No loop is running.</summary>
    None,

    /// <summary>Records of one fetched part at a time, which are processed when the next ones are requested.</summary>
    Records,

    /// <summary>Batches that span parts and partitions, which are processed when the next one is requested.</summary>
    Batches,

    /// <summary>Concurrent handlers. A record is processed when its handler returns.</summary>
    Handlers,
}
