using Akka.Actor;
using Akka.Dispatch;

namespace ActorPhysics.Akka.Loops;

/// <summary>A dispatcher without threads of its own: a delegate finds one for each mailbox that has work.</summary>
internal sealed class DelegateDispatcher : MessageDispatcher
{
    private readonly Action<IRunnable> _execute;

    private DelegateDispatcher(MessageDispatcher model, Action<IRunnable> execute)
        : base(model.Configurator) => (Id, Throughput, _execute) = ($"{model.Id}-{Guid.NewGuid():N}", model.Throughput, execute);

    /// <param name="model">The dispatcher whose settings it shares.</param>
    /// <returns>The id for <see cref="Props.WithDispatcher"/>.</returns>
    public static string Register(ActorSystem system, MessageDispatcher model, Action<IRunnable> execute)
    {
        var dispatcher = new DelegateDispatcher(model, execute);
        system.Dispatchers.RegisterConfigurator(dispatcher.Id, new Registration(dispatcher));
        return dispatcher.Id;
    }

    protected override void ExecuteTask(IRunnable run) => _execute(run);

    protected override void Shutdown()
    {
    }

    private sealed class Registration(MessageDispatcher dispatcher) : MessageDispatcherConfigurator(dispatcher.Configurator.Config, dispatcher.Configurator.Prerequisites)
    {
        public override MessageDispatcher Dispatcher() => dispatcher;
    }
}
