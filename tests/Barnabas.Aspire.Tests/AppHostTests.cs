using System.Runtime.InteropServices;
using System.Text.Json.Nodes;
using Aspire.Hosting;
using Aspire.Hosting.ApplicationModel;
using Aspire.Hosting.Testing;
using Barnabas.Aspire.Hosting;
using Barnabas.Shared;

namespace Barnabas.Aspire.Tests;

/// <summary>Runs and publishes the sample with Aspire. All tests are in one class, because they change the process's environment.</summary>
public sealed class AppHostTests : IDisposable
{
    private readonly TempFolder _folder = new();

    public AppHostTests()
    {
        // Aspire calls docker or podman if it finds them, so the PATH has only what the sample starts.
        var programs = Directory.CreateDirectory(_folder.At("bin")).FullName;
        File.CreateSymbolicLink(_folder.At("bin/dotnet"), Path.GetFullPath("../../../dotnet", RuntimeEnvironment.GetRuntimeDirectory()));
        File.CreateSymbolicLink(_folder.At("bin/barnabas"), Checkout.ProgramPath);
        Environment.SetEnvironmentVariable("PATH", programs);
        Environment.SetEnvironmentVariable("ASPIRE_CLI_TELEMETRY_OPTOUT", "1");
        Environment.SetEnvironmentVariable("DOTNET_CLI_TELEMETRY_OPTOUT", "1");
        Environment.SetEnvironmentVariable("ASPIRE_VERSION_CHECK_DISABLED", "true");
    }

    public void Dispose() => _folder.Dispose();

    [PeerFact(Need.LongRun, Need.PrivateNetwork)]
    public async Task Sample_serves_all_endpoints_and_deletes_its_temporary_data()
    {
        Assert.Equal(
            File.ReadAllText(Checkout.At("samples/Orders.AppHost/Program.cs")),
            Snippets.With("docs/develop/aspire.md", "AddBarnabas")
        );
        string data;
        await using (var app = await StartAsync(_ => { }))
        {
            Assert.Equal("a book\n", await ConsumeAsync(app));
            using var console = app.CreateHttpClient("kafka", "console");
            Assert.Contains("orders", await console.GetStringAsync("/topics"));
            var broker = (await app.ResourceNotifications.WaitForResourceHealthyAsync("kafka")).Snapshot;
            Assert.Equal(2, broker.HealthReports.Length);
            data = broker.EnvironmentVariables.Single(variable => variable.Name == "KAFKA_LOG_DIRS").Value!;
            Assert.Equal(3, Directory.GetDirectories(data, "orders-*").Length);
            await app.StopAsync();
        }

        Assert.False(Directory.Exists(data));
    }

    [PeerFact(Need.LongRun, Need.PrivateNetwork)]
    public void Stopped_app_host_process_deletes_its_temporary_data()
    {
        var environment = new Dictionary<string, string>
        {
            ["TMPDIR"] = _folder.At(""),
            ["ASPIRE_DASHBOARD_TELEMETRY_OPTOUT"] = "true",
            ["ASPIRE_ALLOW_UNSECURED_TRANSPORT"] = "true",
            ["ASPNETCORE_URLS"] = "http://localhost:15070",
            ["ASPIRE_DASHBOARD_OTLP_ENDPOINT_URL"] = "http://localhost:15071",
        };
        using var host = ChildProcess.Start("dotnet", [typeof(Projects.Orders_AppHost).Assembly.Location], _folder.At(""), environment);
        Polling.Until(() => host.HasExited || FindData().Any(data => Directory.Exists(Path.Join(data, "kafka/orders-2"))));
        Assert.False(host.HasExited, host.Output + host.Errors);
        host.Signal(ChildProcess.SigTerm);
        Assert.Equal(0, host.WaitForExit());
        Assert.Empty(FindData());

        string[] FindData() => Directory.GetDirectories(_folder.At(""), "barnabas-aspire-*");
    }

    [PeerFact(Need.LongRun, Need.PrivateNetwork)]
    public async Task Data_directory_keeps_the_records_between_runs()
    {
        File.Delete(_folder.At("bin/barnabas"));
        foreach (var expected in (string[])["a book\n", "a book\na book\n"])
        {
            await using var app = await StartAsync(kafka =>
                kafka.WithExecutable(Checkout.ProgramPath).WithDataDirectory(_folder.At("my data"))
            );
            Assert.Equal(expected, await ConsumeAsync(app));
            await app.StopAsync();
        }
    }

    [PeerFact(Need.LongRun, Need.PrivateNetwork)]
    public async Task Manifest_has_the_image_with_settings_that_start_a_broker()
    {
        var path = _folder.At("manifest.json");
        await using var builder = await CreateAsync("--publisher", "manifest", "--output-path", path);
        GetBroker(builder)
            .WithDataDirectory("local")
            .WithPublishedContainer(container => container.WithImageRegistry("registry.example.com"));
        await using var app = await builder.BuildAsync();
        await app.RunAsync().WaitAsync(Polling.Limit);

        var kafka = JsonNode.Parse(File.ReadAllText(path))!["resources"]!["kafka"]!;
        Assert.Equal("registry.example.com/barnabas:0.4.0", (string?)kafka["image"]);
        Assert.Equal("{kafka.bindings.tcp.host}:{kafka.bindings.tcp.port}", (string?)kafka["connectionString"]);
        var settings = kafka["env"]!.ToJsonString().Replace((string)kafka["volumes"]![0]!["target"]!, _folder.At("volume"));
        foreach (var (name, binding) in kafka["bindings"]!.AsObject())
        {
            Assert.Null(binding!["external"]);
            settings = settings
                .Replace($"{{kafka.bindings.{name}.host}}", "localhost")
                .Replace($"{{kafka.bindings.{name}.port}}", $"{binding["targetPort"]}")
                .Replace($"{{kafka.bindings.{name}.targetPort}}", $"{binding["targetPort"]}");
        }

        // These are the arguments of the image's entry point. The container's ports are free in this run's network namespace.
        var environment = JsonNode.Parse(settings)!.AsObject().ToDictionary(each => each.Key, each => (string)each.Value!);
        environment["BARNABAS_CONTAINER_HOST"] = "localhost";
        using var broker = ChildProcess.Start(Checkout.ProgramPath, ["start", "--insecure-allow-public"], _folder.At(""), environment);
        Polling.Until(() => broker.HasExited || broker.Output.Contains("\"message\":\"ready\"", StringComparison.Ordinal));
        Assert.False(broker.HasExited, broker.Errors);
        Command.Run(Checkout.ProgramPath, ["topic", "create", "orders", "-b", "127.0.0.2:9092"]).Succeeded();
        Assert.True(Directory.Exists(_folder.At("volume/orders-2")));
    }

    [PeerFact(Need.LongRun, Need.PrivateNetwork)]
    public void Invalid_arguments_are_rejected()
    {
        var builder = DistributedApplication.CreateBuilder(new DistributedApplicationOptions { DisableDashboard = true });
        Assert.Throws<ArgumentOutOfRangeException>("port", () => builder.AddBarnabas("other", port: 0));
        var kafka = builder.AddBarnabas("kafka");
        Assert.Throws<ArgumentException>("key", () => kafka.WithConfig("num.partitions=3", ""));
        Assert.Throws<ArgumentException>("path", () => kafka.WithDataDirectory("a,b"));
        Assert.Throws<ArgumentException>("path", () => kafka.WithExecutable(" "));
    }

    private static Task<IDistributedApplicationTestingBuilder> CreateAsync(params string[] arguments) =>
        DistributedApplicationTestingBuilder.CreateAsync<Projects.Orders_AppHost>(arguments, (options, _) =>
            options.DisableDashboard = true
        );

    private static IResourceBuilder<IBarnabasResource> GetBroker(IDistributedApplicationBuilder builder) =>
        builder.CreateResourceBuilder<IBarnabasResource>("kafka");

    private static async Task<DistributedApplication> StartAsync(Action<IResourceBuilder<IBarnabasResource>> configure)
    {
        var builder = await CreateAsync();
        configure(GetBroker(builder));
        var app = await builder.BuildAsync();
        await app.StartAsync().WaitAsync(Polling.Limit);
        return app;
    }

    // Returns the orders once the worker has succeeded.
    private static async Task<string> ConsumeAsync(DistributedApplication app)
    {
        var worker = await app
            .ResourceNotifications.WaitForResourceAsync("worker", each =>
                each.Snapshot.ExitCode is not null || each.Snapshot.State?.Text == KnownResourceStates.FailedToStart
            )
            .WaitAsync(Polling.Limit);
        Assert.Equal(0, worker.Snapshot.ExitCode);
        var servers = await app.GetConnectionStringAsync("kafka");
        return Command.Run(Checkout.ProgramPath, ["consume", "orders", "--from", "start", "-e", "-b", servers!]).Succeeded().Text;
    }
}
