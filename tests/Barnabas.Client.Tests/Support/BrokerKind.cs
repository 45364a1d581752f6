using System.Reflection;
using Barnabas.Shared;
using Xunit.Sdk;

namespace Barnabas.Client.Tests.Support;

/// <summary>The broker implementations that the client is tested against.</summary>
public enum BrokerKind
{
    Barnabas,
    Kafka,
}

/// <summary>Runs a theory against an in-process Barnabas broker.</summary>
/// <param name="arguments">The theory's arguments after the broker kind.</param>
[AttributeUsage(AttributeTargets.Method, AllowMultiple = true)]
public sealed class OnBarnabasAttribute(params object[] arguments) : DataAttribute
{
    public override IEnumerable<object[]> GetData(MethodInfo testMethod) => [[BrokerKind.Barnabas, .. arguments]];
}

/// <summary>Runs a theory against an Apache Kafka process that all tests share. Skipped if Kafka is not installed.</summary>
[AttributeUsage(AttributeTargets.Method, AllowMultiple = true)]
public sealed class OnKafkaAttribute : DataAttribute
{
    private readonly object[] _arguments;

    /// <inheritdoc cref="OnBarnabasAttribute(object[])"/>
    public OnKafkaAttribute(params object[] arguments) => (_arguments, Skip) = (arguments, Needs.GetSkipReason([Need.Kafka])!);

    public override IEnumerable<object[]> GetData(MethodInfo testMethod) => [[BrokerKind.Kafka, .. _arguments]];
}

/// <summary>Runs a theory against Apache Kafka 4.4, for a fixture that starts that version. Skipped if it is not installed.</summary>
[AttributeUsage(AttributeTargets.Method)]
public sealed class OnKafka44Attribute : DataAttribute
{
    public OnKafka44Attribute() => Skip = Needs.GetSkipReason([Need.Kafka44])!;

    public override IEnumerable<object[]> GetData(MethodInfo testMethod) => [[BrokerKind.Kafka]];
}
