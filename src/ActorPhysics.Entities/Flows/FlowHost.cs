using System.Collections.Concurrent;
using System.Reflection;
using System.Runtime.CompilerServices;
using ActorPhysics.Client;
using ActorPhysics.Entities.Types;
using Google.Protobuf;
using Microsoft.Extensions.DependencyInjection;
using Microsoft.Extensions.Logging;

namespace ActorPhysics.Entities.Flows;

/// <summary>The threads and the log of the flows of one node, client or tester. Thread-safe.</summary>
internal sealed partial class FlowHost(ILogger? logger)
{
    private static readonly ConcurrentDictionary<Assembly, bool> HasAsyncVoid = new();

    /// <summary>Whether all code must stay on the simulator's thread.</summary>
    public bool IsSimulated { get; private init; }

    /// <summary>
    /// Under a synchronization context, .NET sends a continuation of <c>ConfigureAwait(false)</c> to the thread pool. So a simulation, whose steps
    /// run one at a time anyway, has one only if it may have to catch the exception of an <c>async void</c> method.
    /// </summary>
    public bool UsesContexts { get; private init; } = true;

    public ILogger? Logger => logger;

    public static FlowHost For(ClientRuntime runtime, EntityTypes types, ILogger? logger) => new(logger)
    {
        IsSimulated = runtime.IsSimulated,
        UsesContexts = !runtime.IsSimulated || types.All.Any(type => HasAsyncVoid.GetOrAdd(type.Class.Assembly, DeclaresAsyncVoid)),
    };

    public static ILogger? LoggerOf(IServiceProvider? services) => services?.GetService<ILoggerFactory>()?.CreateLogger("ActorPhysics.Entities");

    public static void RunOnPool(Action work) => ClientRuntime.Default.Post(work);

    /// <summary>Runs user code, which may block.</summary>
    public void Run(Action work)
    {
        using var scope = ContextScope.None();
        if (IsSimulated)
        {
            work();
        }
        else
        {
            HandlerThreads.Shared.Run(work);
        }
    }

    /// <summary>Continues an async method on a thread that user code may block.</summary>
    public ThreadSwitch SwitchThread() => new(this);

    /// <param name="entity">Null for a transaction's body.</param>
    public void ReportStrayWork(Exception fault, ByteString? entity)
    {
        try
        {
            if (logger is not null)
            {
                StrayWorkFailed(logger, fault, entity is null ? "a transaction" : $"a handler of {entity.ToStringUtf8()}");
            }
        }
        catch (Exception closed) when (closed is AggregateException or InvalidOperationException)
        {
            // Stray work can outlive the host and its log, and an exception here would end the process.
        }
    }

    private static bool DeclaresAsyncVoid(Assembly assembly)
    {
        const BindingFlags All =
            BindingFlags.DeclaredOnly | BindingFlags.Instance | BindingFlags.Static | BindingFlags.Public | BindingFlags.NonPublic;
        return assembly.GetTypes().SelectMany(type => type.GetMethods(All))
            .Any(method => method.IsDefined(typeof(AsyncStateMachineAttribute)) && method.ReturnType == typeof(void));
    }

    [LoggerMessage(Level = LogLevel.Error, Message = "Work that {Origin} left running has failed, and its changes are not stored. Await every task")]
    private static partial void StrayWorkFailed(ILogger logger, Exception fault, string origin);

    internal readonly struct ThreadSwitch(FlowHost host) : INotifyCompletion
    {
        public bool IsCompleted => host.IsSimulated;

        public ThreadSwitch GetAwaiter() => this;

        public void OnCompleted(Action continuation) => host.Run(continuation);

        public void GetResult()
        {
        }
    }
}
