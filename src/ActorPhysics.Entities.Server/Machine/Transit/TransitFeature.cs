using ActorPhysics.Actors.StateMachines;

namespace ActorPhysics.Entities.Server.Machine.Transit;

/// <summary>Gives the engine a table and time for the rows that a split or a merge copies. See docs/design/copying.md.</summary>
internal sealed class TransitFeature : Feature
{
    public override Table[] Tables => [Table.OfShard(EntityTable.Transit)];

    public override ulong NextDue(EntityTables tables) => tables.Transit.HasJob ? AtOnce : Never;

    public override void Step(EntityTables tables, in ApplyContext context) => tables.Transit.Step();
}
