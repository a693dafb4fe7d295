using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities;

namespace ActorPhysics.Compatibility.Tests.Entities;

/// <summary>The entity type of one <see cref="Specimen"/>.</summary>
internal abstract class SpecimenKind(string name)
{
    /// <summary>Holds the stored text of each kind.</summary>
    public const string FileName = "entity-states.json";

    public static IReadOnlyList<SpecimenKind> All { get; } =
    [
        new Of<PlainState>("plain"), new Of<ExactState>("exact"), new Of<SharedState>("shared"), new Of<FieldState>("fields"),
        new Of<UntouchedState>("untouched"),
    ];

    public string Name => name;

    public abstract void Register(StateMachineRegistry machines);

    public abstract Task<string> VisitAsync(EntityClient entities, string id);

    /// <summary>Visits a stored text without a cluster. Null stands for a new entity.</summary>
    public abstract Task<(string Reply, string Stored)> VisitAsync(string? stored);

    public abstract Task<string?> ReadAsync(EntityClient entities, string id);

    internal sealed class Of<TState>(string name) : SpecimenKind(name)
        where TState : Specimen, new()
    {
        public override void Register(StateMachineRegistry machines) => machines.AddEntity<Showcase<TState>>(Name);

        public override Task<string> VisitAsync(EntityClient entities, string id) => entities.Get<Showcase<TState>>(id).AskAsync(new Visit());

        public override async Task<(string Reply, string Stored)> VisitAsync(string? stored)
        {
            var tester = new EntityTester<Showcase<TState>, TState> { Json = stored };
            return (await tester.AskAsync(new Visit()), tester.Json!);
        }

        public override async Task<string?> ReadAsync(EntityClient entities, string id) => (await entities.States<TState>().GetAsync(id))?.Describe();
    }
}
