using ActorPhysics.Actors.StateMachines;
using ActorPhysics.Entities.Server.Backups;
using ActorPhysics.Entities.Server.Import;
using ActorPhysics.Entities.Tests.Scheduling;
using ActorPhysics.Nodes.Replicas.StateMachines;
using ActorPhysics.Wire.Commands;
using ActorPhysics.Wire.Outbox;
using ActorPhysics.Wire.Protos.Entities;
using Google.Protobuf;

namespace ActorPhysics.Entities.Tests.Rewinds;

/// <summary>Plays the export, the import and the operator on a <see cref="TestShard"/>.</summary>
internal static class TestPutBacks
{
    public const ulong Import = 42;

    extension(TestShard shard)
    {
        public BackupEntity Export(string entity)
        {
            ByteString key = ByteString.CopyFromUtf8(entity);
            ReplicatedState state = shard.State;
            int version = state.MachineVersion;
            var context = new ApplyContext(state.Applied, default, state.Time) { MachineVersion = version };
            return new OwnedContents(shard.Machine.Tables, context, key).Read(key)
                ?? new BackupEntity(new EntityRow { Key = key }, EntityContents.None);
        }

        public PutBackStatus Step(string entity, PutBackStep step)
        {
            var request = new EntityRequest { Key = ByteString.CopyFromUtf8(entity), PutBackStep = step };
            return PutBackStatus.Parser.ParseFrom(shard.Apply(CommandKind.User, request.ToByteArray()));
        }

        public void Freeze(string entity, ulong id = Import)
        {
            PutBackStatus seen = shard.Step(entity, new PutBackStep { Id = id, Freeze = 0 });
            Assert.Equal(id, shard.Step(entity, new PutBackStep { Id = id, Freeze = seen.Holder }).Holder);
        }

        public Verdict Replace(BackupEntity line, ulong id = Import)
        {
            string entity = line.Row.Key.ToStringUtf8();
            foreach ((int place, StagedPage page) in FrozenEntities.PagesOf(line.Contents).Index())
            {
                page.Number = (uint)place + 1;
                shard.Step(entity, new PutBackStep { Id = id, Page = page });
            }

            var replacement = new Replacement { Id = id, AsOf = TestShard.Start, UndoneBefore = shard.Now + 1 };
            var outcome = new Outcome { Replaces = replacement, Deleted = line.Row.Version == 0 };
            EntityRequest request = shard.RequestOf(entity, outcome);
            if (!outcome.Deleted)
            {
                outcome.State = line.Row.State;
            }

            return shard.Apply(request);
        }

        public void Thaw(string entity, ulong id = Import)
        {
            while (shard.Step(entity, new PutBackStep { Id = id, Thaw = true }).IsFrozen)
            {
                shard.Wait(0);
            }
        }

        public void PutBack(BackupEntity[] lines, ulong id = Import)
        {
            Array.ForEach(lines, line => shard.Freeze(line.Row.Key.ToStringUtf8(), id));
            Assert.All(lines, line => Assert.Equal(Verdict.Done, shard.Replace(line, id)));
            Array.ForEach(lines, line => shard.Thaw(line.Row.Key.ToStringUtf8(), id));
        }

        public List<WaitingItem> ReadWaiting()
        {
            List<WaitingItem> items = [];
            for (ByteString? from = ByteString.Empty; from is not null;)
            {
                WaitingPage page = shard.Machine.ReadWaiting(shard.Holds, from);
                items.AddRange(page.Items);
                from = page.Next.IsEmpty ? null : page.Next;
            }

            return items;
        }

        public void Release() =>
            shard.Apply(CommandKind.ControlOutbox, OutboxControlCodec.Encode(new ReleaseRewinds()));

        public void Decide(WaitingItem item, bool drops) =>
            shard.Apply(CommandKind.ControlOutbox, OutboxControlCodec.Encode(
                new DecideWaiting { Items = { item.Address }, Drops = drops }));
    }
}
