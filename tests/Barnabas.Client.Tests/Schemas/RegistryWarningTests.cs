using Barnabas.Client.JsonSchema;
using Barnabas.Client.SchemaRegistry;
using Barnabas.Client.Tests.Support;

namespace Barnabas.Client.Tests.Schemas;

/// <summary>Tests where the warnings of a registry client go. They run alone, because one replaces standard error.</summary>
[CollectionDefinition(nameof(RegistryWarningTests), DisableParallelization = true), Collection(nameof(RegistryWarningTests))]
public sealed class RegistryWarningTests
{
    [Fact]
    public async Task Warning_goes_to_standard_error_by_default()
    {
        var original = Console.Error;
        using var captured = new StringWriter();
        Console.SetError(captured);
        try
        {
            await SendInvalidValueAsync(null);
        }
        finally
        {
            Console.SetError(original);
        }

        Assert.Matches("Barnabas.Client: .*OrderId is null", captured.ToString());
    }

    [Fact]
    public Task Failing_callback_does_not_fail_a_send() => SendInvalidValueAsync(text => throw new InvalidOperationException(text));

    private static async Task SendInvalidValueAsync(Action<string>? onWarning)
    {
        using var server = new WebServer(_ => (200, """{"id":1}"""));
        using var registry = new SchemaRegistryClient(new SchemaRegistryOptions { Url = server.Url, OnWarning = onWarning });
        RegistryBroker.Serialize(await registry.CreateJsonSerdeAsync("payments", PaymentJson.Default.Payment), new(null!, 1));
    }
}
