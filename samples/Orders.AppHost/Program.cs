using Barnabas.Aspire.Hosting;

var builder = DistributedApplication.CreateBuilder(args);
var kafka = builder.AddBarnabas("kafka").WithConfig("num.partitions", "3");
builder
    .AddDotnetProject("worker", "../Orders.Worker/Orders.Worker.csproj")
    .WithReference(kafka)
    .WithEnvironment("SCHEMA_REGISTRY_URL", kafka.Resource.RegistryEndpoint)
    .WaitFor(kafka);
builder.Build().Run();
