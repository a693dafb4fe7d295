using System.Globalization;
using System.Text;
using ActorPhysics.Entities.Types;

namespace ActorPhysics.Entities.Tests;

public sealed class CultureTests
{
    public enum Priority
    {
        Low = -1,
        Normal = 0,
    }

    [Fact]
    public Task A_state_and_its_index_do_not_depend_on_how_the_node_writes_numbers() => Task.Run(() =>
    {
        (string, string, string) invariant = Describe();

        // As in Swedish.
        CultureInfo.CurrentCulture = new CultureInfo("") { NumberFormat = { NegativeSign = "\u2212", NumberDecimalSeparator = "," } };

        Assert.Equal(invariant, Describe());
    });

    private static (string Meanings, string Number, string State) Describe()
    {
        var type = new EntityType(new EntityTypes(), "ticket", typeof(TicketState));
        string state = Stored.After<TicketState>(ticket => ticket.Prices[-1] = -1.5m);
        return (type.Schema.ToString(), Encoding.UTF8.GetString(type.Indexes[0].AsNumber(Priority.Low)!), state);
    }

    public sealed class TicketState
    {
        [Indexed] public Priority Priority { get; set; } = Priority.Low;
        public Dictionary<int, decimal> Prices { get; } = [];
    }
}
