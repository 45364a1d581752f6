namespace Barnabas.Client.Administering;

/// <summary>The progress of a share group in one partition.</summary>
/// <param name="StartOffset">The offset before which every record is accepted or archived. It can trail the latest acknowledgements. Null
/// until it is stored, which happens at the latest with the first acknowledgement in the partition.</param>
/// <param name="Lag">The number of offsets from the start offset that are neither accepted nor archived, or null if the broker does not
/// know that number.</param>
public sealed record ShareGroupOffset(long? StartOffset, long? Lag);
