using ActorPhysics.Cli.Tests;
using ActorPhysics.Hosting.Configuration;
using ActorPhysics.Hosting.Nodes;
using ActorPhysics.Machines.Runtime;
using ActorPhysics.Nodes;
using ActorPhysics.Testing;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Hosting;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Hosts.Tests.Connections;

/// <summary>A node that gives up sets the exit code of the process.</summary>
[Collection(nameof(Alone))]
[Trait(TestLevel.Name, TestLevel.Gate)]
public sealed class StandaloneExitTests
{
    [Fact]
    public async Task A_node_whose_loop_has_failed_stops_its_host_with_an_error()
    {
        await using var files = new NodeProcesses(count: 1);
        using var fault = new LoopBreaker();
        HostApplicationBuilder builder = Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Logging.AddProvider(fault);
        builder.Services.AddStandaloneActorPhysics(NodeOptions.Load(files.ConfigOf(1)));
        using IHost host = builder.Build();
        await host.StartAsync();
        Environment.ExitCode = ExitCodes.Done;
        try
        {
            host.Services.GetRequiredService<Node>().Core.Ports.Loop.Post(fault);

            await host.WaitForShutdownAsync().WaitAsync(Eventually.Patience);
            Assert.Equal(ExitCodes.Failed, Environment.ExitCode);
            Assert.Contains("the node's loop has stopped", fault.LastCritical, StringComparison.Ordinal);
        }
        finally
        {
            Environment.ExitCode = ExitCodes.Done;
        }
    }

    [Fact]
    public async Task In_production_a_new_store_in_the_current_folder_ends_the_host_with_the_exit_code_3()
    {
        HostApplicationBuilder builder =
            Microsoft.Extensions.Hosting.Host.CreateEmptyApplicationBuilder(settings: null);
        builder.Services.AddStandaloneActorPhysics(NodeOptions.FromText("actorphysics.node.data-dir = new-node"));
        try
        {
            await builder.Build().RunStandaloneActorPhysicsAsync().WaitAsync(Eventually.Patience);

            Assert.Equal(ExitCodes.CannotStart, Environment.ExitCode);
            Assert.False(Directory.Exists("new-node"));
        }
        finally
        {
            Environment.ExitCode = ExitCodes.Done;
        }
    }

    /// <summary>A loop outlives work that throws, unless the logging of that fails too, as when memory has run out.</summary>
    private sealed class LoopBreaker : ILoopWork, ILoggerProvider, ILogger
    {
        private readonly InsufficientMemoryException _fault = new();

        public string? LastCritical { get; private set; }

        public void RunOnLoop() => throw _fault;

        public void Log<TState>(LogLevel logLevel, EventId eventId, TState state, Exception? exception, Func<TState, Exception?, string> formatter)
        {
            if (exception == _fault && logLevel == LogLevel.Error)
            {
                throw _fault;
            }

            if (logLevel == LogLevel.Critical)
            {
                LastCritical = formatter(state, exception);
            }
        }

        public bool IsEnabled(LogLevel logLevel) => true;

        public IDisposable? BeginScope<TState>(TState state)
            where TState : notnull => null;

        public ILogger CreateLogger(string categoryName) => this;

        public void Dispose()
        {
        }
    }
}
