using Barnabas.Aspire.Hosting;

var builder = DistributedApplication.CreateBuilder(args);
var kafka = builder.AddBarnabas("kafka").WithConfig("num.partitions", "3");
builder
    .AddProject<Projects.Orders_Worker>("worker")
    .WithReference(kafka)
    .WithEnvironment("SCHEMA_REGISTRY_URL", kafka.Resource.RegistryEndpoint)
    .WaitFor(kafka);
builder.Build().Run();
