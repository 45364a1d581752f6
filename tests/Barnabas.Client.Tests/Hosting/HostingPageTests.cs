using System.Text;
using Barnabas.Broker;
using Barnabas.Extensions.Hosting;
using Barnabas.Shared;
using Microsoft.CodeAnalysis;
using Microsoft.CodeAnalysis.CSharp;
using Microsoft.Extensions.Configuration;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;

namespace Barnabas.Client.Tests.Hosting;

/// <summary>The snippets on the hosted consumers page form one program, with its classes in separate files.</summary>
public sealed class HostingPageTests
{
    private const string Usings = """
        global using System;
        global using System.Collections.Generic;
        global using System.Threading;
        global using System.Threading.Tasks;
        global using Barnabas.Client;
        global using Barnabas.Extensions.Hosting;
        global using Microsoft.Extensions.Configuration;
        global using Microsoft.Extensions.DependencyInjection;
        """;

    [Fact]
    [Trait("Category", "Slow")]
    public void Program_on_the_page_compiles()
    {
        var parts = Snippets
            .In("docs/develop/hosted-consumers.md", "csharp")
            .ToLookup(text => text.StartsWith("public class", StringComparison.Ordinal));
        Assert.Equal((11, 3), (parts[false].Count(), parts[true].Count()));
        var assemblies = ((string)AppContext.GetData("TRUSTED_PLATFORM_ASSEMBLIES")!).Split(Path.PathSeparator);
        var compilation = CSharpCompilation.Create(
            "page",
            new[] { Usings, string.Concat(parts[false]) }.Concat(parts[true]).Select(text => CSharpSyntaxTree.ParseText(text)),
            assemblies.Select(path => MetadataReference.CreateFromFile(path)),
            Page.BuiltPage.Options
        );
        Assert.Empty(compilation.GetDiagnostics().Where(found => found.Severity >= DiagnosticSeverity.Warning));
    }

    [Fact]
    public async Task Settings_on_the_page_bind_to_the_options()
    {
        await using var broker = await EmbeddedBroker.StartAsync();
        var builder = Host.CreateEmptyApplicationBuilder(null);
        foreach (var json in Snippets.In("docs/develop/hosted-consumers.md", "json"))
        {
            builder.Configuration.AddJsonStream(
                new MemoryStream(Encoding.UTF8.GetBytes(json.Replace("localhost:9092", broker.BootstrapServers)))
            );
        }

        (ProducerOptions Producer, HandlingOptions Handling) bound = (null!, null!);
        builder
            .Services.AddBarnabas(builder.Configuration.GetSection("Kafka"))
            .AddProducer<string, string>(options => bound.Producer = options)
            .AddConsumer<string, string>(
                "ledger",
                "orders",
                (_, _) => default,
                options => builder.Configuration.GetSection("Ledger").Bind(bound.Handling = options, RejectUnknown)
            );
        var host = builder.Build();
        await host.StartAsync();
        await host.Services.GetRequiredService<Producer<string, string>>().SendAsync("orders", "42", "a book");
        await Hosts.StopAsync(host);
        Assert.Equal((5, OffsetReset.Earliest), (bound.Producer.LingerMs, bound.Handling.Consumer.OffsetReset));
        Assert.Equal((4, "orders.dead", 5), (bound.Handling.Concurrency, bound.Handling.DeadLetterTopic, bound.Handling.MaxAttempts));
        Assert.Equal([new RetryTopic("orders.ledger.1m", TimeSpan.FromMinutes(1))], bound.Handling.RetryTopics);
        Assert.Null(bound.Handling.Backoff);

        builder.Configuration.GetSection("Sms").Bind(bound.Handling, RejectUnknown);
        Assert.Equal(("orders.sms.later", 30), (bound.Handling.Backoff!.ScheduleTopic, bound.Handling.Backoff.InitialDelay.TotalSeconds));
    }

    [Theory, InlineData("DeadLeterTopic"), InlineData("Backoff:SheduleTopic"), InlineData("Consumer:SesionTimeout")]
    public void Binding_on_the_page_rejects_a_misspelled_name(string name)
    {
        Assert.Contains("ErrorOnUnknownConfiguration = true", Snippets.With("docs/develop/hosted-consumers.md", ".Bind(options"));
        var configuration = new ConfigurationBuilder().AddInMemoryCollection([new(name, "x")]).Build();

        var error = Assert.Throws<InvalidOperationException>(() => configuration.Bind(new HandlingOptions(new()), RejectUnknown));

        Assert.Contains(name.Split(':')[^1], error.ToString());
    }

    private static void RejectUnknown(BinderOptions binder) => binder.ErrorOnUnknownConfiguration = true;
}
