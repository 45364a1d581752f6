using Barnabas.Protocol.Records;

namespace Barnabas.Client.Partitioners;

/// <summary>Chooses the partition of a record that names none. See <see cref="ProducerOptions.CustomPartitioner"/>.</summary>
/// <param name="topic">The record's topic.</param>
/// <param name="key">The serialized key, which is valid only during the call. A record without a key passes its
/// <see cref="ProduceRecord{TKey,TValue}.Id"/> in UTF-8, if it has one.</param>
/// <param name="partitionCount">The topic's current number of partitions, including those without a leader.</param>
/// <returns>A partition from 0 to <paramref name="partitionCount"/> - 1, or null to let the built-in partitioner choose.</returns>
public delegate int? PartitionSelector(string topic, OptionalBytes key, int partitionCount);
